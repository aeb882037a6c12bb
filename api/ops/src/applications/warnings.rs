//! The texts of warnings about applications.

use tessera_core::decide::system::applications::{ApplicationWarning, format_last_day};
use tessera_core::record::GroupV1;
use tessera_core::resolver::resolver_name::name_of;
use tessera_texts::{Language, msg, say};

#[must_use]
pub fn warning_text(warning: &ApplicationWarning, language: Language) -> String {
    match warning {
        ApplicationWarning::NoConnection => language.say(msg::app_no_one_can_log).to_owned(),
        ApplicationWarning::Issuer(problem) => {
            let (_, message, fix) = problem.describe();
            format!("{} {}", language.localize(&message), language.localize(&fix))
        }
        ApplicationWarning::RotationUnfinished => language.say(msg::app_two_keys_valid_revoke).to_owned(),
        ApplicationWarning::GracePeriod(end) => {
            say!(language, app_until_end_end_utc, end = format_last_day(*end))
        }
        ApplicationWarning::NoSecondFactor(method) => {
            say!(language, app_method_name_only_password, name = method.name())
        }
        ApplicationWarning::NoProvider(method) => {
            say!(language, app_method_name_cannot_send, name = method.name())
        }
        ApplicationWarning::NoPasswordCheck(resolver) => {
            say!(language, app_resolver_resolver_cannot_check, resolver = name_of(resolver))
        }
        ApplicationWarning::OnlyPasskeys(resolver) => {
            say!(language, app_resolver_resolver_cannot_check_passwords, resolver = name_of(resolver))
        }
        ApplicationWarning::EmptyGroup(group) => {
            say!(language, app_group_name_no_members, name = group.name)
        }
        ApplicationWarning::MissingGroup(group) => {
            say!(language, app_group_name_not_found, name = group.name)
        }
        ApplicationWarning::RenamedGroup { group, name, namesake } => {
            rename_text(language, &group.name, name, namesake.as_ref())
        }
        ApplicationWarning::UncheckedGroup(group) => {
            say!(language, app_group_name_could_not, name = group.name, resolver = group.resolver)
        }
    }
}

fn rename_text(language: Language, old: &str, new: &str, namesake: Option<&GroupV1>) -> String {
    let Some(GroupV1 { resolver, id, .. }) = namesake else {
        return say!(language, app_group_old_now_called, old, new);
    };
    say!(language, app_here_old_still_means, old, new, resolver, id)
}
