//! `/manage/administrators`: lists, adds and removes administrators.

use tessera_api_http::auth::session;
use tessera_core::decide::admins::local_accounts::{
    AddAdmin, AddAdminWithRole, ListAdmins, RemoveAdmin, SetAdminPassword,
};
use tessera_core::decide::admins::own_password::ChangeOwnPassword;
use tessera_core::decide::admins::roles::{ListRoles, RemoveRole, RoleHolder, SetRole};
use tessera_core::decide::admins::session::AdminLogin;
use tessera_core::decide::rollout::invite_admin::InviteAdmin;
use tessera_core::decide::users::realm::GetRealms;
use tessera_core::decide::users::search::FindUsers;
use tessera_core::decision::facts::{Administrator, Caller};
use tessera_core::policy::role::Holder;
use tessera_core::resolver::resolver_name::{ADMIN_REALM, is_local_admin_resolver, name_of};
use tessera_core::user::ResolverSpec;

use super::role_form::RoleForm;
use super::view::{AdministratorsPage, LocalAdmin};
use crate::admin::context::AdminContext;
use crate::admin::flash::Flash;
use crate::admin::forms::{Editor, revision_input};
use crate::admin::settings::view::Tab;
use crate::admin::tokens::link_page::link_page;
use crate::components::role::holder_label;
use crate::components::{GroupPicker, form_problem};
use crate::layout::Section;
use crate::prelude::*;

const PAGE: &str = Tab::Administrators.url();

pub(crate) async fn administrators(mut call: Call) -> Result<Reply, Failure> {
    let username =
        call.params.text("username").or(call.params.text("about")).unwrap_or_default().trim().to_owned();
    let Some(action) = call.params.get_owned("action") else {
        return render_page(&call, call.params.text("ask").unwrap_or_default(), &username, None).await;
    };
    match run_action(&mut call, &action, &username).await {
        Ok(reply) => Ok(reply),
        Err(failure) => {
            // A stale dialog closes, because it would pass off its old role as the current one.
            let is_stale = matches!(&failure, Failure::Refused { refusal, .. } if refusal.is_stale());
            let dialog = if is_stale { "" } else { &action };
            render_page(&call, dialog, &username, Some(form_problem(&call, failure)?)).await
        }
    }
}

/// Returns the caller's username if the caller is a local administrator.
fn local_admin_username(call: &Call) -> Option<&str> {
    let admin = call.caller.administrator.as_ref().filter(|admin| is_local_admin_resolver(&admin.resolver));
    admin.map(|admin| admin.login.as_str())
}

async fn run_action(call: &mut Call, action: &str, username: &str) -> Result<Reply, Failure> {
    let login = Some(username.to_owned()).filter(|login| !login.is_empty());
    let password = call.params.take_secret("password");
    let form = RoleForm::read(&call.params, &call.shared.node.configuration());
    let flash_action = match action {
        "role" | "directory" | "remove-role" => return change_role(call, action, form).await,
        "add" => {
            let role = form.selection(call.page_request.language)?;
            let account = AddAdmin { login: login.clone(), password };
            call.run_as_action("admins/add", AddAdminWithRole { account, role, password_only: false })
                .await?;
            if let Some(page) = invite(call, RoleHolder { username: login, ..RoleHolder::default() }).await? {
                return Ok(page);
            }
            "create"
        }
        "password" => {
            let request =
                SetAdminPassword { username: username.to_owned(), password: password.unwrap_or_default() };
            call.run_as_action("admins/password", request).await?;
            "password"
        }
        "own" => {
            let old = call.params.take_secret("old_password");
            let request = ChangeOwnPassword { old_password: old, new: password.clone() };
            call.run_as_action("tools/setPassword", request).await?;
            let login = local_admin_username(call).unwrap_or_default().to_owned();
            let request = AdminLogin { login, password: password.unwrap_or_default() };
            return sign_in_again(call, request).await;
        }
        "remove" => {
            let request = RemoveAdmin { username: username.to_owned() };
            call.run_as_action("admins/remove", Editor::open(call).policy_submission(request)).await?;
            "remove"
        }
        _ => return Err(Refusal::Invalid(text!(common_unknown_action_action, action)).into()),
    };
    Ok(Flash::new(flash_action, username).redirect_to(call, PAGE))
}

async fn change_role(call: &Call, action: &str, form: RoleForm) -> Result<Reply, Failure> {
    let language = call.page_request.language;
    let subject = holder_label(language, &Holder::try_from(&form.holder)?);
    let action = if action == "remove-role" {
        let submission = Editor::open(call).policy_submission(RemoveRole { holder: form.holder });
        call.run_as_action("admins/roles/remove", submission).await?;
        "no-role"
    } else {
        let role = form.selection(language)?;
        let submission = Editor::open(call).policy_submission(SetRole { holder: form.holder, role });
        if let Some(entry) = call.run_as_action("admins/roles/set", submission).await?.reply
            && let Some(page) = invite(call, (&entry.holder).into()).await?
        {
            return Ok(page);
        }
        "role"
    };
    Ok(Flash::new(action, &subject).redirect_to(call, PAGE))
}

/// Returns the page with the enrollment link, if the new administrator needs one.
async fn invite(call: &Call, holder: RoleHolder) -> Result<Option<Reply>, Failure> {
    let Some(invitation) = call.run_as_action("admin/invite", InviteAdmin(holder)).await? else {
        return Ok(None);
    };
    let ctx = AdminContext::open(call, Section::Administrators).await?;
    let page = link_page(&ctx, invitation.link.expose(), None, invitation.expires_at, PAGE);
    Ok(Some(ctx.page(Tab::Administrators.name(ctx.language), &page, None)))
}

/// Starts a new session, because changing the password ended the current one.
async fn sign_in_again(call: &Call, request: AdminLogin) -> Result<Reply, Failure> {
    let Some(admin) = call.run_as_action("admin/login", request).await? else {
        return Ok(see_other("/manage/login"));
    };
    let admin = admin.with_token(call.caller.session.as_ref().and_then(|session| session.token.clone()));
    let shared = &call.shared;
    let rights = shared.node.rights_of(&call.caller).await?.unwrap_or_default();
    let page = if rights.has_right_in_any_realm("system/read") { PAGE } else { Section::Dashboard.url() };
    let flash = Flash::new("password", &admin.administrator.login);
    let claims = session::claims_of(&shared.node, &admin)?;
    call.begin_admin_session(&claims, |issued| flash.redirect_in_session(&issued.csrf, page)).await
}

async fn render_page(
    call: &Call,
    dialog: &str,
    username: &str,
    problem: Option<String>,
) -> Result<Reply, Failure> {
    let revision = revision_input(call);
    let ctx = AdminContext::open(call, Section::Administrators).await?;
    // Any administrator may change their own password.
    let show_lists = dialog != "own" || ctx.has_right("system/read");
    let (locals, resolvers) = match show_lists {
        true => (local_admins(call).await?, other_resolvers(call).await?),
        false => (Vec::new(), Vec::new()),
    };
    let may_view = ctx.rights.has_right_in_realms("admin/userlist", &[RealmName::from(ADMIN_REALM)]);
    let users = match may_view && !resolvers.is_empty() {
        true => {
            let request = FindUsers { text: String::new(), realm: Some(ADMIN_REALM.to_owned()) };
            Some(call.run_as_action("admin/userlist", request).await?)
        }
        false => None,
    };
    // A crafted link must not be able to inject arbitrary text into a dialog.
    let is_unknown = matches!(dialog, "password" | "remove")
        && problem.is_none()
        && locals.iter().all(|local| local.login != username);
    let roles = if show_lists { call.run_as_action("admins/roles", ListRoles).await? } else { Vec::new() };
    let mut form = RoleForm::read(&call.params, &call.shared.node.configuration());
    if dialog == "directory" {
        form.groups = GroupPicker::load(call, "").await;
    }
    let holder = Holder::try_from(&form.holder).ok().filter(|_| problem.is_none());
    if let Some(entry) = roles.iter().find(|entry| Some(&entry.holder) == holder.as_ref()) {
        form.preselect(entry);
    }
    let page = AdministratorsPage {
        roles: &roles,
        form: &form,
        caller_resolver: call.caller.administrator.as_ref().map_or("", |caller| name_of(&caller.resolver)),
        local_admins: &locals,
        resolvers: &resolvers,
        users: users.as_ref(),
        action: if is_unknown { "" } else { dialog },
        username,
        problem: problem.as_deref(),
        may_list: show_lists,
        ctx: &ctx,
        revision: &revision,
    };
    Ok(ctx.page_with_flash(call, Tab::Administrators.name(ctx.language), &page.render()))
}

/// Returns the resolvers of the admin realm.
async fn resolvers(call: &Call) -> Result<Vec<ResolverSpec>, Failure> {
    let realms =
        call.run_as_action("system/getRealms", GetRealms { realm: Some(ADMIN_REALM.to_owned()) }).await?;
    Ok(realms.into_iter().find(|realm| realm.admin).map(|realm| realm.resolvers).unwrap_or_default())
}

async fn local_admins(call: &Call) -> Result<Vec<LocalAdmin>, Failure> {
    let all = call.run_as_action("admins/list", ListAdmins).await?;
    let resolver = resolvers(call).await?.into_iter().find(is_local_admin_resolver);
    let mut locals = Vec::new();
    for admin in all {
        let login = admin.username;
        let administrator = resolver.clone().map(|resolver| Administrator {
            login: login.clone(),
            lowercase_login: None,
            realm: ADMIN_REALM.to_owned(),
            resolver,
        });
        // Using another administrator as the caller is safe here, because `rights_of` writes no audit entry in their
        // name.
        let caller = Caller { administrator, ..call.caller.clone() };
        let rights = call.shared.node.rights_of(&caller).await??;
        let is_caller = local_admin_username(call) == Some(&login);
        locals.push(LocalAdmin { login, rights, is_caller });
    }
    Ok(locals)
}

async fn other_resolvers(call: &Call) -> Result<Vec<ResolverSpec>, Failure> {
    let mut specs = resolvers(call).await?;
    // When roles are in use, users of these resolvers are not automatically administrators.
    let has_roles = call.shared.node.configuration().policies.has_roles();
    specs.retain(|spec| !has_roles && !is_local_admin_resolver(spec));
    Ok(specs)
}
