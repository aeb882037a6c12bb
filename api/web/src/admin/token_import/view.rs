//! Renders the token import form, preview and result.

use tessera_api_ops::token_import::preview::PreviewRow;
use tessera_core::import::ImportProblem;
use tessera_core::import::format::Format;
use tessera_core::import::notes::ImportNotes;
use tessera_core::record::TokenInfo;
use tessera_core::token::device::is_app;

use super::problems::{line_errors, notes, table_fields};
use crate::admin::context::AdminContext;
use crate::components::token::TokenTypeLabel;
use crate::components::{secret_field, select_field, text, text_field};
use crate::prelude::*;

/// File formats, keyed by request parameter value.
const FORMATS: [(&str, Label); 13] = [
    ("oathcsv", msg::import_oath_csv),
    ("pskc", msg::import_pskc),
    ("yubikeycsv", msg::import_yubikeys_csv),
    ("aladdin-xml", msg::import_safenet_or_aladdin_xml),
    ("feitian", msg::import_feitian_xml),
    ("dat", msg::import_etoken_or_safeword_dat),
    ("dpw", msg::import_daily_passwords),
    ("privacyidea-csv", msg::import_privacyidea_csv),
    ("duo-csv", msg::import_vendor_file_for_duo),
    ("otpauth", msg::import_otpauth_uris),
    ("pam-oath", msg::import_pam_oath_users_oath),
    ("google-authenticator", msg::import_google_authenticator),
    ("keycloak", msg::import_keycloak_realm_export),
];

#[derive(Clone, Debug, Default)]
pub(crate) struct Preview {
    pub(crate) created: usize,
    /// Existing tokens whose seed would be replaced.
    pub(crate) replaced: usize,
    pub(crate) unchanged: usize,
    pub(crate) line_errors: Vec<(usize, ImportProblem)>,
    pub(crate) sample: Vec<PreviewRow>,
    pub(crate) has_owners: bool,
    pub(crate) notes: ImportNotes,
}

pub(super) struct Upload<'a> {
    pub(super) ctx: &'a AdminContext,
    /// Empty before an upload, or if the format was not recognized.
    pub(super) format: String,
    pub(super) realm: String,
    pub(super) file: String,
    /// Fingerprint of the file and options, which ensures that the import matches the preview.
    pub(super) fingerprint: String,
    /// Whether the user must select the file again, which is necessary when JavaScript is disabled.
    pub(super) must_reselect_file: bool,
}

/// Returns the realms that the administrator may import into. Importing without a realm is offered only if the
/// administrator has the permission in all realms.
pub(super) fn realms(ctx: &AdminContext) -> Vec<(&str, &str)> {
    let right = "admin/import";
    let none =
        ctx.rights.permissions_in_all_realms.contains(right).then_some(("", ctx.say(msg::common_none_yet)));
    let allowed =
        ctx.realms().filter(|realm| ctx.rights.has_right_in_realms(right, std::slice::from_ref(*realm)));
    none.into_iter().chain(allowed.map(|realm| (realm.as_str(), realm.as_str()))).collect()
}

impl Upload<'_> {
    /// `params` are the submitted options, which are shown again.
    pub(super) fn render(&self, params: &Params, problem: Option<&str>, preview: Option<&Preview>) -> Html {
        html! {
            div.work.person {
                div.head {
                    h1 { (self.ctx.say(msg::import_import_tokens)) }
                    (cancel_button(self.ctx.language, "/manage/tokens"))
                }
                (progress(self.ctx.language))
                form.import #import method="post" action="/manage/tokens/import" enctype="multipart/form-data" data-upload {
                    (hidden_input("csrf_token", &self.ctx.csrf))
                    (drop_zone(self.ctx.language))
                    (encryption_fields(self.ctx.language))
                    div #preview { (self.result(params, problem, preview)) }
                    (advanced_options(self.ctx.language))
                }
                p.soft.small {
                    (self.ctx.say(msg::import_program_blank_yubikeys_or))
                    code { "tessera token program-yubikeys" } ", " code { "tessera token program-etokens" }
                }
            }
        }
    }

    fn result(&self, params: &Params, problem: Option<&str>, preview: Option<&Preview>) -> Html {
        html! {
            (alert(problem))
            @if self.must_reselect_file && !self.file.is_empty() {
                p { (self.ctx.say(msg::import_select_same_file_again)) }
            }
            @if let Some(preview) = preview { (self.summary(preview)) (notes(self.ctx.language, &preview.notes)) }
            @if self.file.is_empty() {
                button.button.main name="action" value="preview" { (self.ctx.say(msg::common_preview)) }
            } @else {
                (self.option_fields(params, preview))
            }
            @if let Some(preview) = preview {
                (line_errors(self.ctx.language, &preview.line_errors, preview.notes.unlisted.total()))
                (samples(self.ctx.language, &preview.sample))
            }
        }
    }

    fn summary(&self, preview: &Preview) -> Html {
        let Preview { created, replaced, unchanged, line_errors: errors, .. } = preview;
        let (to_import, skipped) = (created + replaced, errors.len() + preview.notes.unlisted.total());
        let parts = [
            (*created, say!(self.ctx.language, import_count_new, count = *created)),
            (*replaced, say!(self.ctx.language, import_count_existing_seed_or, count = *replaced)),
            (*unchanged, say!(self.ctx.language, import_count_unchanged, count = *unchanged)),
            (skipped, say!(self.ctx.language, import_count_invalid, count = skipped)),
        ];
        let parts: Vec<String> =
            parts.into_iter().filter(|(count, _)| *count > 0).map(|(_, text)| text).collect();
        let total = to_import + unchanged + skipped;
        let title = say!(self.ctx.language, import_count_tokens_in_file, count = total, file = self.file);
        let verb = say!(self.ctx.language, import_import_these_count_tokens, count = to_import);
        let tone = match (to_import + unchanged, skipped + replaced) {
            (0, _) => Tone::Error,
            (_, 0) => Tone::Success,
            _ => Tone::Warn,
        };
        let buttons = html! {
            (hidden_input("seen", &self.fingerprint))
            button.button.main name="action" value="import" { (verb) }
        };
        Note { tone, title: &title, text: &parts.join(" · "), buttons: (to_import > 0).then_some(buttons) }
            .banner()
    }

    fn option_fields(&self, params: &Params, preview: Option<&Preview>) -> Html {
        let format = self.format.as_str();
        let sent = |name| params.text(name).unwrap_or_default();
        let (columns, delimiter, update) = (sent("columns"), sent("delimiter"), sent("update"));
        let mut formats: Vec<(&str, &str)> =
            FORMATS.iter().map(|(code, text)| (*code, self.ctx.say(*text))).collect();
        if format.is_empty() {
            formats.insert(0, ("", self.ctx.say(msg::import_choose)));
        }
        let has_owners = preview.is_some_and(|preview| preview.has_owners);
        let needs_table_options = preview.is_none() || !columns.is_empty() || !delimiter.is_empty();
        let has_differences = preview.iter().flat_map(|preview| &preview.line_errors).any(|(_, problem)| {
            matches!(problem, ImportProblem::OtherParameters(_) | ImportProblem::OtherSeed)
        });
        let states =
            [("true", self.ctx.say(msg::common_enabled)), ("false", self.ctx.say(msg::common_disabled))];
        html! {
            div.pair {
                (select_field("type", self.ctx.say(msg::import_format), &formats, format))
                (select_field("realm", self.ctx.say(msg::common_realm), &realms(self.ctx), &self.realm))
                (select_field("enable", self.ctx.say(msg::import_initial_status), &states, if sent("enable") == "false" { "false" } else { "true" }))
                @if format == "google-authenticator" {
                    (text_field("user", self.ctx.say(msg::import_owners_username), "", sent("user")))
                }
                @if needs_table_options && Format::named(format).is_none_or(Format::is_table) {
                    (table_fields(self.ctx.language, columns, delimiter))
                }
                @if format == "duo-csv" {
                    @let unknown = ("", self.ctx.say(msg::import_not_specified));
                    (select_field("tokentype", self.ctx.say(msg::common_token_type), &[unknown, ("totp", "TOTP"), ("hotp", "HOTP")], sent("tokentype")))
                    (select_field("otplen", self.ctx.say(msg::import_digits), &[unknown, ("6", "6"), ("8", "8")], sent("otplen")))
                }
                @if has_differences || update == "true" {
                    (select_field("update", self.ctx.say(msg::import_existing_tokens_differ), &[
                        ("false", self.ctx.say(msg::import_keep)),
                        ("true", self.ctx.say(msg::import_replace_with_files_values)),
                    ], update))
                }
                @if has_owners {
                    (select_field("owners", self.ctx.say(msg::import_users_in_file), &[
                        ("as-written", self.ctx.say(msg::import_assign_tokens)),
                        ("without-domain", self.ctx.say(msg::import_assign_tokens_ignoring_domain)),
                        ("ignored", self.ctx.say(msg::import_ignore_users_and_pins)),
                    ], sent("owners")))
                }
            }
            @if self.must_reselect_file {
                p { button.button name="action" value="preview" { (self.ctx.say(msg::common_refresh_preview)) } }
            }
        }
    }
}

fn drop_zone(language: Language) -> Html {
    html! {
        div.drop {
            (Icon::IMPORT)
            label for="file" {
                b { (language.say(msg::import_choose_file_came_with)) }
                " " span.soft { (language.say(msg::import_or_drop_anywhere_on)) }
            }
            p.soft.small { (language.say(msg::import_csv_pskc_xml_dat)) }
            input type="file" name="file" id="file" required;
        }
    }
}

/// Renders the PSKC password and key fields. They are outside the preview, which never contains secrets.
fn encryption_fields(language: Language) -> Html {
    html! {
        div.pair.protection {
            (select_field("pskc_type", language.say(msg::import_file_encryption), &[
                ("plain", language.say(msg::import_none)),
                ("password", language.say(msg::common_password)),
                ("key", language.say(msg::import_pre_shared_key)),
            ], "plain"))
            div.by-password { (secret_field("pskc_password", language.say(msg::common_password), "")) }
            div.by-key { (secret_field("pskc_preshared", language.say(msg::import_key_hexadecimal), "")) }
        }
    }
}

/// Renders the progress bar, which the script updates.
fn progress(language: Language) -> Html {
    html! {
        div.progress #progress role="status" hidden
            data-words=(language.say(msg::import_done_total_about_left))
            data-broken=(language.say(msg::import_import_interrupted_start_again)) {
            progress aria-label=(language.say(msg::import_import)) {}
            p {}
            p.soft { (language.say(msg::import_import_continues_if_leave)) }
        }
    }
}

fn advanced_options(language: Language) -> Html {
    let encodings = [
        ("", "Unicode"),
        ("windows-1252", language.say(msg::import_windows_ansi)),
        ("macintosh", language.say(msg::import_mac_os_roman)),
    ];
    let hashes =
        [("", language.say(msg::import_detect_from_seed_length)), ("sha1", "SHA-1"), ("sha256", "SHA-256")];
    html! {
        details {
            summary { (language.say(msg::common_advanced_options)) }
            div.pair {
                (select_field("encoding", language.say(msg::common_file_encoding), &encodings, ""))
                (field("startdate", language.say(msg::import_counter_start_date), "eToken, SafeWord", None, &text("startdate", "date", "")))
                (field("aladdin_hashlib", language.say(msg::import_hash_algorithm), "SafeNet, Aladdin", None, &dropdown("aladdin_hashlib", &hashes, "")))
            }
        }
    }
}

fn samples(language: Language, samples: &[PreviewRow]) -> Html {
    let codes = |sample: &PreviewRow| {
        let PreviewRow { digits, time_step: step, hash, .. } = sample;
        let digits = digits.map(|digits| say!(language, common_digits_digits, digits));
        let step = step.map(|step| say!(language, import_every_step_s, step));
        let hash = hash.as_deref().map(str::to_uppercase);
        [digits, step, hash].into_iter().flatten().collect::<Vec<_>>().join(", ")
    };
    let has_users = samples.iter().any(|sample| sample.user.is_some() || sample.has_pin);
    html! {
        @if !samples.is_empty() {
            section {
                h2 { (language.say(msg::import_first_tokens_in_file)) }
                table.table {
                    thead {
                        tr {
                            th { (language.say(msg::common_serial)) }
                            th { (language.say(msg::common_token)) }
                            th { (language.say(msg::common_codes)) }
                            @if has_users { th { (language.say(msg::common_user)) } th { (language.say(msg::common_pin)) } }
                            th.end { (language.say(msg::import_line)) }
                        }
                    }
                    tbody {
                        @for sample in samples {
                            tr {
                                td { (sample.serial) }
                                td { (TokenTypeLabel::new(&sample.token_type, is_app(&sample.serial, &TokenInfo::new())).render(language)) }
                                td { (codes(sample)) }
                                @if has_users {
                                    td { (sample.user.as_deref().unwrap_or_default()) }
                                    td { @if sample.has_pin { (language.say(msg::import_yes)) } }
                                }
                                td.end.soft { (sample.line) }
                            }
                        }
                    }
                }
            }
        }
    }
}

#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub(crate) struct ImportResult {
    pub(crate) created: usize,
    pub(crate) replaced: usize,
    pub(crate) unchanged: usize,
    /// Line numbers of the first few skipped lines.
    pub(crate) skipped_lines: Vec<usize>,
    pub(crate) skipped: usize,
}

impl ImportResult {
    pub(crate) fn render(&self, language: Language) -> Html {
        let imported = self.created + self.replaced;
        let title = match imported {
            0 => language.say(msg::import_nothing_imported).to_owned(),
            count => say!(language, import_count_tokens_imported, count),
        };
        let mut text = Vec::new();
        if self.unchanged > 0 {
            text.push(say!(language, import_count_already_existed, count = self.unchanged));
        }
        if self.skipped > 0 {
            let lines: Vec<String> = self.skipped_lines.iter().map(ToString::to_string).collect();
            let more = if self.skipped > lines.len() { " …" } else { "" };
            text.push(say!(
                language,
                import_count_skipped_line_lines,
                count = self.skipped,
                lines = lines.join(", "),
                more
            ));
        }
        if imported > 0 {
            text.push(language.say(msg::import_tokens_without_owner_ready).to_owned());
        }
        let buttons = html! {
            (button("main", "/manage/tokens?show=unassigned", None, language.say(msg::common_unassigned_tokens)))
            (button("", "/manage/tokens/import", Some(Icon::IMPORT), language.say(msg::import_import_another_file)))
        };
        let tone = match (imported + self.unchanged, self.skipped) {
            (0, _) => Tone::Error,
            (_, 0) => Tone::Success,
            _ => Tone::Warn,
        };
        html! {
            div.work.person {
                div.head { h1 { (language.say(msg::import_import_tokens)) } }
                (Note { tone, title: &title, text: &text.join(" "), buttons: Some(buttons) }.banner())
            }
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn page(language: Language, preview: &Preview) -> String {
        let upload = Upload {
            ctx: &AdminContext::with_rights(language, &[]),
            format: "oathcsv".to_owned(),
            realm: String::new(),
            file: "order.csv".to_owned(),
            fingerprint: String::new(),
            must_reselect_file: false,
        };
        upload.render(&Params::default(), None, Some(preview)).into_string()
    }

    #[test]
    fn preview_lists_counts_and_invalid_lines() {
        let preview = Preview {
            created: 1487,
            unchanged: 11,
            line_errors: vec![(17, ImportProblem::NoKey), (230, "odd".into())],
            ..Preview::default()
        };
        let english = page(Language::En, &preview);
        for text in [
            "1,500 tokens in order.csv",
            "1,487 new · 11 unchanged · 2 invalid",
            "Import these 1,487 tokens",
            "Line 17: no key",
        ] {
            assert!(english.contains(text), "{text}: {english}");
        }
        let german = page(Language::De, &preview);
        assert!(german.contains("Zeile 17: kein Schlüssel") && german.contains(": odd"));
    }

    #[test]
    fn hides_import_button_if_nothing_changes() {
        let preview = Preview { unchanged: 3, ..Preview::default() };
        assert!(!page(Language::En, &preview).contains("value=\"import\""));
    }

    #[test]
    fn result_shows_counts_and_next_step() {
        let done = ImportResult {
            created: 1,
            unchanged: 2,
            skipped_lines: vec![4, 9],
            skipped: 3,
            ..ImportResult::default()
        };
        let text = done.render(Language::En).into_string();
        for part in ["1 token imported", "2 already existed", "line 4, 9 …", "Unassigned tokens"] {
            assert!(text.contains(part), "{part}: {text}");
        }
    }
}
