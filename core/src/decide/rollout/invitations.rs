//! Administrator requests for invitation jobs: start, list, remind and cancel.

pub use tessera_proto::{ListInvitationJobs, ShowInvitationJob};
use tessera_texts::Text;

use super::job_store::{RECIPIENTS_PER_CHUNK, chunk_key, read_chunk, read_job, write_job};
use super::realm_users;
use super::recipient::revoke_link;
use super::user_list::UserFilter;
use crate::decide::admins::local_accounts::audit_name;
use crate::decide::enrollment::link::link_base_url;
use crate::decide::enrollment::pending::open_invitation;
use crate::decide::prelude::*;
use crate::decide::rights::{
    granted_realms, has_all_rights, permission_denied, require_any_realm, require_realm,
};
use crate::decide::stored::invitation_jobs::{all_jobs, job_key};
use crate::decide::tokens::enrollment_link::INVITABLE_TYPES;
use crate::decide::user_status::UserStatus;
use crate::policy::catalogue::admin;
use crate::record::{
    InvitationFailure, InvitationJobV1, InvitationOptionsV1, JobPhase, JobProgressV1, RecipientV1,
    RecipientsV1,
};
use crate::resolver::roster::Freshness;

pub const EMAILS_PER_MINUTE_MAX: u32 = 60_000;
pub const VALID_DAYS_MAX: u32 = 30;
pub const REMINDERS_MAX: u32 = 5;
/// Limits on the number of a job's recipients and on the total length of their logins. They ensure that the recipient
/// list fits in one log entry.
const RECIPIENTS_MAX: usize = 100_000;
const LOGIN_BYTES_MAX: usize = 2 << 20;
/// Limit on stored jobs, including the finished ones that are still listed.
const JOBS_MAX: usize = 500;

/// Fails unless the cluster is configured to email links.
pub(super) fn check_configuration(configuration: &Configuration) -> Result<(), Refusal> {
    link_base_url(configuration)?;
    if configuration.providers_of(Channel::Email).names.is_empty() {
        return Err(Refusal::Conflict(text!(error_no_email_provider_configured)));
    }
    Ok(())
}

fn check_options(options: &InvitationOptionsV1) -> Result<(), Refusal> {
    if !INVITABLE_TYPES.contains(&options.token_type) {
        return Err(Refusal::Unsupported { operation: "invite", token_type: options.token_type.name() });
    }
    for (name, value, min, max) in [
        ("rate", options.emails_per_minute, 1, EMAILS_PER_MINUTE_MAX),
        ("valid_days", options.valid_days, 1, VALID_DAYS_MAX),
        ("reminders", options.reminders, 0, REMINDERS_MAX),
        ("reminder_days", options.reminder_interval_days, 1, VALID_DAYS_MAX),
    ] {
        if !(min..=max).contains(&value) {
            return Err(Refusal::invalid(name, text!(error_must_between_min_and, min, max)));
        }
    }
    Ok(())
}

pub(super) fn require_invite_permission(
    cx: &mut Context<'_>,
    realm: &RealmName,
    token_type: TokenType,
) -> Result<(), Stop> {
    cx.audit.realm = realm.as_str().into();
    require_realm(cx, &admin::SHOW, Some(realm))?;
    let action = admin::init_action_name(token_type.name());
    if granted_realms(cx, &[&action])?.has_realm(realm) {
        return Ok(());
    }
    Err(permission_denied(&action, &format!("realm {realm}")))
}

/// Starts a job that invites the matching users of one realm who have neither a token nor a valid link.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct StartInvitations {
    pub filter: UserFilter,
    pub options: InvitationOptionsV1,
}

impl Request for StartInvitations {
    type Reply = Arc<InvitationJobV1>;

    const NEEDS_READ_BARRIER: bool = true;
    const NEEDS_LONG_TIMEOUT: bool = true;

    fn decide(&self, cx: &mut Context<'_>) -> Result<Self::Reply, Stop> {
        let realm = self.filter.realms(cx)?.pop().filter(|_| !self.filter.realm.is_empty());
        let realm = realm.ok_or(Refusal::MissingParameter("realm"))?;
        require_invite_permission(cx, &realm, self.options.token_type)?;
        check_options(&self.options)?;
        check_configuration(&cx.view.configuration())?;
        let id = reserve_id(cx, &realm)?;
        let may_invite_administrators = has_all_rights(cx)?;
        let recipients = self.recipients(cx, &realm)?;
        for (index, recipients) in (0..).zip(recipients.chunks(RECIPIENTS_PER_CHUNK.into())) {
            let chunk = RecipientsV1 { recipients: recipients.to_vec(), expires_at: None };
            cx.view.put(chunk_key(id, index), chunk);
        }
        let total = u32::try_from(recipients.len()).unwrap_or(u32::MAX);
        let link_key = zeroize::Zeroizing::new(cx.random.bytes::<32>());
        let (caller, now) = (cx.facts.caller, cx.facts.now);
        let job = InvitationJobV1 {
            id,
            realm,
            group: self.filter.group.as_str().into(),
            options: self.options,
            started_at: now,
            started_by: caller.administrator.as_ref().map(audit_name).unwrap_or_default().into(),
            client: caller.client.as_str().into(),
            may_invite_administrators,
            link_key: cx.seal(Purpose::Message, &InvitationJobV1::seal_context(id), &*link_key)?,
            phase: JobPhase::Inviting,
            is_cancelled: false,
            pass: 1,
            chunk: 0,
            reminders_left: self.options.reminders,
            due_at: now,
            links_expire_at: now,
            progress: JobProgressV1 { total, ..JobProgressV1::default() },
            last_error: None,
            expires_at: None,
        };
        cx.note(&format!("invitation job {id}, recipients: {total}"));
        cx.audit.success = true;
        Ok(write_job(cx, job))
    }
}

impl StartInvitations {
    fn recipients(&self, cx: &mut Context<'_>, realm: &RealmName) -> Result<Vec<RecipientV1>, Stop> {
        let reject = |problem: Text| Err(Refusal::Conflict(problem).into());
        let mut logins = Vec::new();
        for users in
            realm_users::load(cx, std::slice::from_ref(realm), &self.filter.search, Freshness::Current)?
        {
            if let Some(name) = users.unavailable_resolvers.first() {
                return Err(Refusal::Unavailable(text!(error_failed_list_users_resolver, name)).into());
            }
            if let Some(name) = users.truncated_resolvers().next() {
                return reject(text!(error_resolver_name_returned_only, name));
            }
            let found = users.matching(&self.filter.group, cx.facts.now).into_iter();
            logins.extend(
                found
                    .filter(|member| member.status == UserStatus::NotEnrolled)
                    .map(|member| member.user.login.clone()),
            );
        }
        logins.sort_unstable();
        logins.dedup();
        if logins.is_empty() {
            return reject(text!(error_no_matching_user_needs));
        }
        if logins.len() > RECIPIENTS_MAX
            || logins.iter().map(|login| login.len()).sum::<usize>() > LOGIN_BYTES_MAX
        {
            return reject(text!(error_count_users_too_many, count = logins.len()));
        }
        Ok(logins.into_iter().map(|login| RecipientV1 { login, ..RecipientV1::default() }).collect())
    }
}

/// Returns the ID for a new job. Fails if no job can be started in this realm now.
fn reserve_id(cx: &mut Context<'_>, realm: &RealmName) -> Result<u32, Refusal> {
    let jobs = all_jobs(cx.view.untracked_state());
    if let Some(job) = jobs.iter().find(|job| job.realm == *realm && job.phase == JobPhase::Inviting) {
        let problem = text!(error_job_id_still_sending, id = job.id, realm);
        return Err(Refusal::Conflict(problem));
    }
    if jobs.len() >= JOBS_MAX {
        return Err(Refusal::Conflict(text!(error_limit_jobs_max_invitation, jobs_max = JOBS_MAX)));
    }
    let id = jobs.first().map_or(1, |newest| newest.id.saturating_add(1));
    // Concurrent requests would choose the same ID. Reading the key makes one of them conflict at commit.
    cx.view.read(&job_key(id));
    Ok(id)
}

/// Lists the jobs in the realms where the caller may see users and tokens.
impl Request for ListInvitationJobs {
    type Reply = Vec<Arc<InvitationJobV1>>;

    const NEEDS_READ_BARRIER: bool = true;

    fn decide(&self, cx: &mut Context<'_>) -> Result<Self::Reply, Stop> {
        let mut jobs = all_jobs(cx.view.untracked_state());
        for action in [&admin::USERLIST, &admin::SHOW] {
            let granted = require_any_realm(cx, action)?;
            jobs.retain(|job| granted.has_realm(&job.realm));
        }
        cx.audit.success = true;
        Ok(jobs)
    }
}

fn not_found(id: u32) -> Refusal {
    Refusal::NotFound(text!(error_invitation_job_id_not, id)).about("id")
}

/// Returns a job. A job that the caller may not see is reported as missing.
fn visible_job(cx: &mut Context<'_>, id: u32) -> Result<Arc<InvitationJobV1>, Stop> {
    Ok(ListInvitationJobs.decide(cx)?.into_iter().find(|job| job.id == id).ok_or_else(|| not_found(id))?)
}

#[derive(Clone, Debug, PartialEq, Eq)]
pub struct JobDetails {
    pub job: Arc<InvitationJobV1>,
    /// The logins of the users who could not be invited, with the reasons.
    pub failures: Vec<(Box<str>, InvitationFailure)>,
    /// False once every link has been used or revoked, so that nobody is left to remind.
    pub has_open_links: bool,
}

impl Request for ShowInvitationJob {
    type Reply = JobDetails;

    /// Not audited, because progress displays poll this request and would flood the audit log.
    const AUDITED: bool = false;
    const NEEDS_READ_BARRIER: bool = true;

    fn decide(&self, cx: &mut Context<'_>) -> Result<JobDetails, Stop> {
        let job = visible_job(cx, self.id)?;
        let (state, mut failures) = (cx.view.untracked_state(), Vec::new());
        let chunks = if job.progress.failed == 0 { 0 } else { job.chunk_count() };
        for chunk in (0..chunks).filter_map(|index| state.stored(&chunk_key(job.id, index))) {
            let recipients = Arc::unwrap_or_clone(chunk).recipients.into_iter();
            failures.extend(recipients.filter_map(|recipient| Some((recipient.login, recipient.failure?))));
        }
        let has_open_links =
            (0..job.chunk_count()).filter_map(|index| state.stored(&chunk_key(job.id, index))).any(|chunk| {
                let mut serials = chunk.recipients.iter().filter_map(|recipient| recipient.serial.as_ref());
                serials.any(|serial| open_invitation(cx, serial).is_some())
            });
        Ok(JobDetails { job, failures, has_open_links })
    }
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum JobChange {
    /// Sends an additional reminder now.
    Remind,
    /// Stops the invitations and reminders. Links that were already sent stay valid.
    Cancel,
    /// Cancels the job and revokes its unused links.
    Revoke,
}

#[derive(Clone, Copy, Debug)]
pub struct ChangeInvitationJob {
    pub id: u32,
    pub change: JobChange,
}

impl Request for ChangeInvitationJob {
    type Reply = Arc<InvitationJobV1>;

    const NEEDS_READ_BARRIER: bool = true;

    fn decide(&self, cx: &mut Context<'_>) -> Result<Self::Reply, Stop> {
        let actions = INVITABLE_TYPES.map(|token_type| admin::init_action_name(token_type.name()));
        if granted_realms(cx, &actions.each_ref().map(String::as_str))?.is_empty() {
            return Err(Refusal::NotAllowed(text!(error_may_not_enroll_tokens)).into());
        }
        visible_job(cx, self.id)?;
        let mut job = read_job(cx, self.id).ok_or_else(|| not_found(self.id))?;
        require_invite_permission(cx, &job.realm, job.options.token_type)?;
        cx.note(&format!("invitation job {}", job.id));
        let now = cx.facts.now;
        match self.change {
            JobChange::Remind if job.can_remind(now) => job.start_pass(JobPhase::Reminding, now),
            JobChange::Remind => {
                let problem = text!(error_cannot_send_reminders_job);
                return Err(Refusal::Conflict(problem).into());
            }
            JobChange::Cancel | JobChange::Revoke
                if matches!(job.phase, JobPhase::Revoking | JobPhase::Finished) => {}
            JobChange::Cancel => cancel(cx, &mut job),
            JobChange::Revoke => {
                cancel(cx, &mut job);
                cx.note("unused links revoked");
                job.start_pass(JobPhase::Revoking, now);
            }
        }
        cx.audit.success = true;
        Ok(write_job(cx, job))
    }
}

fn cancel(cx: &mut Context<'_>, job: &mut InvitationJobV1) {
    if job.phase == JobPhase::Inviting {
        // Revoke the links of users whose email was never sent, so that they are not listed as invited.
        for recipient in
            read_chunk(cx, job).recipients.iter().filter(|recipient| recipient.completed_pass == 0)
        {
            revoke_link(cx, recipient);
        }
    }
    (job.is_cancelled, job.reminders_left) = (true, 0);
    job.end_pass(cx.facts.now);
}
