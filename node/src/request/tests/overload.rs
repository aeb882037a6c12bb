//! The request loop under more load than the cluster or a directory can take.

use tessera_core::decision::facts::LongList;

use super::*;

const CLIENT_TIMEOUT: Duration = Duration::from_secs(5);

fn client() -> Caller {
    Caller { client: "192.0.2.1".into(), ..Caller::default() }
}

fn runner_with_commits_of(millis: u64) -> Runner<MockStore, MockConnectors> {
    runner(MockStore { commit_time: Some(Duration::from_millis(millis).into()), ..MockStore::default() })
}

/// Sends `rate` requests a second for ten seconds. Returns the results that a client would have waited for.
async fn offer<R: Request>(
    runner: &Runner<MockStore, MockConnectors>,
    request: &R,
    rate: u32,
) -> Vec<Result<Result<R::Reply, Refusal>, RunError>> {
    let start = Instant::now();
    let send = async |number| {
        let due = start + Duration::from_secs(1) * number / rate;
        tokio::time::sleep_until(due).await;
        let result = runner.run(request, client()).await;
        assert!(due.elapsed() <= CLIENT_TIMEOUT, "a request took {:?}", due.elapsed());
        result
    };
    join_all((0..rate * 10).map(send)).await
}

#[tokio::test(start_paused = true)]
async fn an_overloaded_node_commits_only_what_it_answers_in_time() {
    let runner = runner_with_commits_of(10);
    let results = offer(&runner, &Probe, 300).await;
    let served = results.iter().filter(|result| result.is_ok()).count();
    let busy = results.iter().filter(|result| matches!(result, Err(RunError::Busy(Cause::Overload)))).count();
    assert!(served >= 1000, "{served}");
    assert_eq!((served + busy, runner.store.committed.lock().unwrap().len()), (results.len(), served));
}

#[tokio::test(start_paused = true)]
async fn a_request_that_is_read_too_late_is_not_started() {
    let (runner, arrived) = (runner_with_commits_of(1), Instant::now());
    sleep(CLIENT_TIMEOUT).await;
    let result = runner.run_dyn(&mut PendingReply::new(&Probe), &client(), arrived).await.map(drop);
    assert!(matches!(result, Err(RunError::Busy(Cause::Overload))));
    assert!(runner.store.committed.lock().unwrap().is_empty());
}

/// Tries these passwords in turn, as a login does for a user with several tokens.
struct Passwords(&'static [&'static str]);

impl Request for Passwords {
    type Reply = bool;

    fn decide(&self, cx: &mut Context<'_>) -> Result<bool, Stop> {
        for password in self.0 {
            let (resolver, user_id, password) = (resolver("a.b"), "1".into(), SecretText::from(*password));
            cx.audit.success |=
                *cx.ask(Question::CheckPassword { resolver, user_id, password })? == Answer::Verdict(true);
        }
        Ok(cx.audit.success)
    }
}

#[tokio::test(start_paused = true)]
async fn a_busy_directory_rejects_no_correct_password_and_wastes_no_check() {
    for passwords in [Passwords(&["right"]), Passwords(&["wrong", "right"])] {
        let mut runner = runner_with_commits_of(0);
        (runner.connectors.gate, runner.connectors.delay) =
            (Some(Gate::new(4..=4)), Some(Duration::from_millis(100)));
        let results = offer(&runner, &passwords, 200).await;
        let accepted = results.iter().filter(|result| matches!(result, Ok(Ok(true)))).count();
        let busy =
            results.iter().filter(|result| matches!(result, Err(RunError::Busy(Cause::Directory)))).count();
        assert_eq!(
            (accepted + busy, runner.store.committed.lock().unwrap().len()),
            (results.len(), accepted)
        );
        assert_eq!(runner.connectors.calls.load(Ordering::SeqCst), accepted * passwords.0.len());
        assert!(accepted * passwords.0.len() >= 400, "{accepted}");
    }
}

#[tokio::test(start_paused = true)]
async fn a_check_that_has_waited_gets_its_full_time() {
    let mut runner = runner_with_commits_of(1);
    let gate = Gate::new(1..=1);
    (runner.connectors.gate, runner.connectors.delay) =
        (Some(gate.clone()), Some(Duration::from_millis(3500)));
    let permit = gate.enter(&Ticket::new(Sender::Node, Instant::now())).await.unwrap();
    let release = sleep(Duration::from_secs(2)).map(|()| drop(permit));
    let (result, ()) = tokio::join!(runner.run(&Passwords(&["right"]), client()), release);
    assert_eq!(result.unwrap(), Ok(true));
}

#[tokio::test(start_paused = true)]
async fn a_check_that_the_deadline_cuts_short_is_no_outage() {
    let mut runner = runner_with_commits_of(1);
    (runner.connectors.gate, runner.connectors.delay) =
        (Some(Gate::new(1..=1)), Some(Duration::from_secs(3)));
    let result = runner.run(&Passwords(&["wrong", "right"]), client()).await;
    assert!(matches!(result, Err(RunError::Busy(Cause::Directory))), "{result:?}");
}

#[tokio::test(start_paused = true)]
async fn requests_that_wait_for_a_dead_server_hold_up_no_others() {
    let runner = runner_with_commits_of(0);
    let stuck = join_all((0..500).map(|_| runner.run(&SlowForward, client())));
    let other = async {
        sleep(Duration::from_secs(1)).await;
        let started = Instant::now();
        runner.run(&Probe, client()).await.unwrap().unwrap();
        started.elapsed()
    };
    assert_eq!(tokio::join!(stuck, other).1, Duration::ZERO);
}

/// Looks a user up in all these resolvers, as a login does.
struct RealmLookup(&'static [&'static str]);

impl Request for RealmLookup {
    type Reply = ();

    fn decide(&self, cx: &mut Context<'_>) -> Result<(), Stop> {
        let lookup = |spec: &&str| Question::UserByLogin { resolver: resolver(spec), login: "eva".into() };
        cx.ask_all(self.0.iter().map(lookup).collect())?;
        cx.audit.success = true;
        Ok(())
    }
}

#[tokio::test(start_paused = true)]
async fn only_users_whom_no_other_resolver_has_wait_for_one_that_is_down() {
    let mut runner = runner_with_commits_of(0);
    runner.connectors.last_outage = Some(Instant::now());
    for (realm, wait) in [
        (RealmLookup(&[OUTAGE_RESOLVER, "a.b"]), questions::DOWN_RESOLVER_WAIT),
        (RealmLookup(&[OUTAGE_RESOLVER]), runner.answer_timeout),
    ] {
        let started = Instant::now();
        runner.run(&realm, client()).await.unwrap().unwrap();
        assert_eq!(started.elapsed(), wait);
    }
}

/// The busy resolver might have a namesake, who would make the login ambiguous.
#[tokio::test(start_paused = true)]
async fn a_flood_cannot_make_a_login_skip_a_resolver() {
    let runner = runner_with_commits_of(0);
    let result = runner.run(&RealmLookup(&[BUSY_RESOLVER, "a.b"]), client()).await;
    assert!(matches!(result, Err(RunError::Busy(Cause::Directory))), "{result:?}");
    assert!(runner.store.committed.lock().unwrap().is_empty());
}

/// A call with several steps can outlast the node's own limit before the connector's timeouts end it.
#[tokio::test(start_paused = true)]
async fn a_late_answer_is_an_outage_only_without_a_crowd() {
    for is_busy in [false, true] {
        let mut runner = runner_with_commits_of(0);
        (runner.connectors.gate, runner.connectors.is_busy) = (Some(Gate::new(1..=1)), is_busy);
        let result = runner.run(&RealmLookup(&[OUTAGE_RESOLVER]), client()).await;
        assert_eq!(matches!(result, Err(RunError::Busy(Cause::Directory))), is_busy, "{result:?}");
    }
}

struct UserList(RealmLookup);

impl Request for UserList {
    type Reply = ();

    fn decide(&self, cx: &mut Context<'_>) -> Result<(), Stop> {
        cx.ask(Question::ListPermit { list: LongList::Users, page: None })?;
        self.0.decide(cx)
    }
}

#[tokio::test(start_paused = true)]
async fn lists_that_wait_for_a_dead_directory_share_one_timeout() {
    let mut runner = runner_with_commits_of(0);
    runner.connectors.last_outage = Some(Instant::now() + Duration::from_millis(3600));
    let (dead, working) = (UserList(RealmLookup(&[OUTAGE_RESOLVER])), UserList(RealmLookup(&["a.b"])));
    let lists = [&dead; 20].into_iter().chain([&working]);
    for result in join_all(lists.map(|list| runner.run(list, client()))).await {
        result.unwrap().unwrap();
    }
    let started = Instant::now();
    runner.run(&dead, client()).await.unwrap().unwrap();
    assert_eq!(started.elapsed(), runner.answer_timeout, "the directory may be back for a later list");
}
