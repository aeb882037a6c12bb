//! Handles the pages that start, list and show invitation jobs.

use tessera_api_ops::{invitations, user_status};
use tessera_core::decide::rollout::invitations::{JobChange, ListInvitationJobs, ShowInvitationJob};
use tessera_core::decide::rollout::method_check::CheckMethod;
use tessera_core::decide::rollout::user_list::{ListUserStatus, UserFilter, UserRow};
use tessera_core::decide::user_status::UserStatus;
use tessera_core::policy::catalogue::admin::init_action_name;
use tessera_core::record::Channel;

use super::form::{InvitationForm, Method, OFFERED_TYPES};
use super::view::{JobPage, job_list, job_url};
use crate::admin::context::AdminContext;
use crate::admin::user_list::LISTING_TIMEOUT;
use crate::components::extract_refusal;
use crate::layout::Section;
use crate::prelude::*;

fn may_invite(ctx: &AdminContext, realm: &RealmName, token_type: TokenType) -> bool {
    let right = format!("admin/{}", init_action_name(token_type.name()));
    ctx.rights.has_right_in_realms(&right, std::slice::from_ref(realm))
}

fn permitted_types(ctx: &AdminContext, realm: &RealmName) -> Vec<TokenType> {
    OFFERED_TYPES.into_iter().filter(|token_type| may_invite(ctx, realm, *token_type)).collect()
}

async fn check_methods(
    call: &Call,
    types: Vec<TokenType>,
    recipient: Option<&UserRow>,
) -> Result<Vec<Method>, Failure> {
    let Some(UserRow { realm, user, .. }) = recipient else { return Ok(Vec::new()) };
    let mut methods = Vec::new();
    for token_type in types {
        let request = CheckMethod {
            realm: realm.clone(),
            login: user.login.to_string(),
            method: token_type,
            application: call.params.non_empty("application").map(Into::into),
        };
        let problem = match call.run_as_action(user_status::AUDIT_ACTION, request).await {
            Ok(problem) => Ok(problem),
            Err(failure) => Err(extract_refusal(failure)?),
        };
        methods.push(Method { token_type, problem });
    }
    Ok(methods)
}

/// Returns a realm in which a matching user may need an invitation, preferably the default realm.
async fn first_realm(call: &Call, filter: &UserFilter, realms: &[&RealmName]) -> Option<RealmName> {
    let (default, mut realms) = (call.shared.node.configuration().settings.default_realm(), realms.to_vec());
    realms.sort_by_key(|realm| Some(*realm) != default.as_ref());
    for realm in realms.iter().filter(|_| realms.len() > 1) {
        let filter = UserFilter { realm: realm.to_string(), ..filter.clone() };
        let request =
            ListUserStatus { filter, status: Some(UserStatus::NotEnrolled), ..ListUserStatus::default() };
        // If the list fails, the form says so.
        if !call.run_as_action(user_status::AUDIT_ACTION, request).await.is_ok_and(|found| found.total == 0) {
            return Some((*realm).clone());
        }
    }
    realms.first().copied().cloned()
}

pub(crate) async fn list(call: Call) -> Result<Reply, Failure> {
    let ctx = AdminContext::open(&call, Section::Users).await?;
    let jobs = call.run_as_action("admin/invitations/list", ListInvitationJobs).await?;
    let may_start = ctx.realms().any(|realm| !permitted_types(&ctx, realm).is_empty());
    let content = job_list(&ctx, &jobs, may_start);
    Ok(ctx.page(ctx.say(msg::common_invitations), &content, None))
}

/// `ANY /manage/invitations/new`.
pub(crate) async fn new(mut call: Call) -> Result<Reply, Failure> {
    call.extend_timeout(LISTING_TIMEOUT);
    let mut problem = None;
    let sent = call.params.parse();
    let options = sent.as_ref().map(invitations::options).unwrap_or_default();
    if call.params.has("action") {
        match async { invitations::start(&call, &sent?).await }.await {
            Ok(job) => return Ok(see_other(&job_url(job.id))),
            Err(Failure::Refused { refusal, .. } | Failure::Unaudited(refusal))
                if !matches!(refusal, Refusal::NotAllowed(_)) =>
            {
                problem = Some(problem_text(call.page_request.language, &refusal));
            }
            Err(other) => return Err(other),
        }
    }
    let ctx = AdminContext::open(&call, Section::Users).await?;
    let configuration = call.shared.node.configuration();
    let realms: Vec<&RealmName> =
        ctx.realms().filter(|realm| !permitted_types(&ctx, realm).is_empty()).collect();
    let mut filter = user_status::all_users(&call.params.parse()?).filter;
    let realm = if filter.realm.is_empty() {
        first_realm(&call, &filter, &realms).await
    } else {
        Some(configuration.canonical_realm(&filter.realm)).filter(|realm| realms.contains(&realm))
    };
    let realm = realm.ok_or_else(|| Refusal::NotAllowed(text!(invitation_may_not_enroll_tokens)))?;
    filter.realm = realm.to_string();
    // Bypass the cache: the job reads the directory afresh, so the count that the administrator confirms must be
    // current too.
    let request = ListUserStatus {
        filter: filter.clone(),
        status: Some(UserStatus::NotEnrolled),
        offset: 0,
        limit: 1,
        refresh: true,
    };
    let recipients = call.run_as_action(user_status::AUDIT_ACTION, request).await?;
    let methods = check_methods(&call, permitted_types(&ctx, &realm), recipients.rows.first()).await?;
    let main_methods = configuration.main_methods(realm.as_str());
    let form = InvitationForm {
        filter: &filter,
        realms: &realms,
        recipients: &recipients,
        methods: &methods,
        options,
        has_email_provider: !configuration.providers_of(Channel::Email).names.is_empty(),
        main_methods: main_methods.as_deref(),
        problem: problem.as_deref(),
        ctx: &ctx,
    };
    Ok(ctx.page(ctx.say(msg::invitation_invite_users), &form.render(), None))
}

/// `ANY /manage/invitations/{id}`.
pub(crate) async fn detail_page(call: Call) -> Result<Reply, Failure> {
    let id =
        call.path_param("id").parse().map_err(|_| invalid_param("id", "expected the number of a job"))?;
    if let Some(action) = call.params.text("action") {
        let change = match action {
            "remind" => JobChange::Remind,
            "cancel" => JobChange::Cancel,
            "revoke" => JobChange::Revoke,
            _ => return Err(invalid_param("action", "expected remind, cancel or revoke").into()),
        };
        invitations::change(&call, id, change).await?;
        return Ok(see_other(&job_url(id)));
    }
    let ctx = AdminContext::open(&call, Section::Users).await?;
    let details = call.run_as_action("admin/invitations/show", ShowInvitationJob { id }).await?;
    let page = JobPage {
        details: &details,
        may_change: may_invite(&ctx, &details.job.realm, details.job.options.token_type),
        confirms_revocation: call.params.text("ask") == Some("revoke"),
        ctx: &ctx,
    };
    Ok(ctx.page(ctx.say(msg::common_invitations), &page.render(), None))
}
