//! Renders the audit log, newest entry first.

use tessera_api_ops::audit::labels::reason_label;
use tessera_api_ops::audit::login_filter::LoginFilter;
use tessera_api_ops::audit::search_form::{EventFilter, Search, TimeFilter};
use tessera_core::audit::AuditRowV1;
use tessera_core::audit::login_method::{LoginMethod, ONE_FACTOR};
use tessera_core::audit::login_outcome::LoginOutcome;
use tessera_core::audit::search::timestamp;

use crate::admin::context::AdminContext;
use crate::components::audit_event::{EventKind, method_label};
use crate::components::pager::Pager;
use crate::components::timestamp::{RelativeDay, format_absolute};
use crate::components::{Timestamp, empty_state, search_input};
use crate::prelude::*;

/// Entries further apart than this are never collapsed.
const MAX_GAP_SECONDS: u64 = 600;

/// Returns the address of the rows about one user.
pub(crate) fn user_events_url(login: &str, realm: &str) -> String {
    format!("/manage/audit?owner={}&owner_realm={}", url_encode(login), url_encode(realm))
}

#[derive(Clone, Debug)]
pub(crate) struct Row {
    pub(crate) number: u64,
    pub(crate) timestamp: Timestamp,
    pub(crate) kind: EventKind,
    /// A user or administrator. Empty for the cluster itself and for unknown callers.
    pub(crate) actor: String,
    /// The target of the action, or the reason it failed.
    pub(crate) target: String,
    pub(crate) client: String,
    /// Whether a valid signature covers the entry.
    pub(crate) is_verified: bool,
    pub(crate) stored: AuditRowV1,
}

impl Row {
    /// Returns true if this entry can be collapsed with the preceding one.
    fn is_repeat_of(&self, earlier: &Self) -> bool {
        let english = Language::En;
        // A bulk action on many tokens is shown as one line.
        let same_target =
            self.target == earlier.target || (self.is_token_action() && earlier.is_token_action());
        same_target
            && self.stored.at.seconds().saturating_sub(earlier.stored.at.seconds()) <= MAX_GAP_SECONDS
            && (&self.actor, &self.client, self.is_verified)
                == (&earlier.actor, &earlier.client, earlier.is_verified)
            && self.kind.label(english) == earlier.kind.label(english)
    }

    fn is_token_action(&self) -> bool {
        matches!(self.kind, EventKind::Call { success: true, .. }) && !self.stored.serial.is_empty()
    }

    /// Renders the local time of day. Seconds are taken from the UTC time, as they are the same in every time zone.
    fn time_of_day(&self) -> Html {
        let Timestamp { exact, hour, minute, .. } = &self.timestamp;
        let seconds = exact.get(17..19).unwrap_or("00");
        html! { time datetime=(exact) title=(exact) { (format!("{hour:02}:{minute:02}")) span.soft { ":" (seconds) } } }
    }
}

pub(crate) struct AuditPage<'a> {
    pub(crate) ctx: &'a AdminContext,
    pub(crate) search: &'a Search,
    /// The browser's time zone, so that the export covers the same days as the page.
    pub(crate) zone: Option<String>,
    pub(crate) rows: &'a [Row],
    pub(crate) pager: Pager,
    /// Upper time bound, fixed on the first page so that new entries do not shift later pages.
    pub(crate) until: u64,
    /// The time of the oldest entry in the whole log.
    pub(crate) oldest: Option<UnixMillis>,
    /// `None` if the extent of the log could not be read.
    pub(crate) lost_rows: Option<u64>,
}

impl AuditPage<'_> {
    fn url(&self, show: EventFilter) -> String {
        format!("/manage/audit?{}", self.search.query(show))
    }

    pub(crate) fn render(&self) -> Html {
        html! {
            div.work {
                div.head { h1 { (self.ctx.say(msg::common_audit_log)) } }
                (self.form())
                div #found {
                    input type="hidden" form="seek" name="show" value=(self.search.events.name());
                    @if let Some(filter) = &self.search.logins { (login_filter(self.ctx, filter)) }
                    div.tools {
                        (self.chips())
                        (self.buttons())
                    }
                    @if self.rows.is_empty() { (self.empty_state()) } @else { (column_heads(self.ctx.language)) }
                    @for day in self.rows.chunk_by(|row, next| row.timestamp.day == next.timestamp.day) { (day_section(self.ctx.language, day)) }
                    footer.under.soft.small {
                        (self.pager.links(self.ctx.language, &format!("{}until={}&page=", self.url(self.search.events), self.until)))
                    }
                }
                @if self.lost_rows.is_none() {
                    p.problem { (self.ctx.say(msg::audit_failed_check_whether_log)) }
                }
                @if let Some(oldest) = self.oldest.map(|at| format_absolute(self.ctx.language, &self.ctx.zone, at)) {
                    p.soft.small {
                        (say!(self.ctx.language, audit_log_reaches_back_oldest, oldest))
                        @if let Some(lost_rows @ 1..) = self.lost_rows {
                            " " a href="/manage/audit?q=audit/gap" {
                                (say!(self.ctx.language, audit_lost_entries_count, count = lost_rows))
                            }
                        }
                    }
                }
            }
        }
    }

    fn form(&self) -> Html {
        let Search { text, time, from, to, include_reads, application, method, owner, owner_realm, .. } =
            self.search;
        let time_options = TimeFilter::ALL.map(|time| (time.name(), time.label(self.ctx.language)));
        let groups = [
            ("", self.ctx.say(msg::audit_any_method)),
            (ONE_FACTOR, self.ctx.say(msg::audit_one_factor_only)),
        ];
        let methods: Vec<_> = groups
            .into_iter()
            .chain(LoginMethod::all().map(|method| (method.name(), method_label(self.ctx.language, method))))
            .collect();
        let day = |name: &str, label: &str, value: &str| {
            html! { label { (label) input.input type="date" name=(name) value=(value); } }
        };
        html! {
            form.filters.seek #seek role="search" action="/manage/audit" data-live="found" {
                div.search { (search_input(self.ctx.language, Some(text), self.ctx.say(msg::audit_username_serial_ip_address), None, text.is_empty())) }
                label.span {
                    span.hidden { (self.ctx.say(msg::common_time)) }
                    (dropdown("time", &time_options, time.name()))
                }
                label.span {
                    span.hidden { (self.ctx.say(msg::common_method)) }
                    (dropdown("method", &methods, method))
                }
                label.span {
                    span.hidden { (self.ctx.say(msg::audit_only_user)) }
                    input.input type="search" name="owner" value=(owner) placeholder=(self.ctx.say(msg::audit_only_user_name_realm))
                        autocomplete="off" autocapitalize="none" spellcheck="false";
                }
                div.days {
                    (day("from", self.ctx.say(msg::common_from), from))
                    (day("to", self.ctx.say(msg::audit_to), to))
                }
                label.tick {
                    input type="checkbox" name="looked" value="true" checked[*include_reads];
                    span { (self.ctx.say(msg::audit_include_read_only_events)) }
                }
                @if !owner_realm.is_empty() {
                    label.tick {
                        input type="checkbox" name="owner_realm" value=(owner_realm) checked;
                        span { (self.ctx.say(msg::audit_only_in_realm)) (owner_realm) }
                    }
                }
                @if !application.is_empty() {
                    label.tick {
                        input type="checkbox" name="application" value=(application) checked;
                        span { (self.ctx.say(msg::audit_only_logins_at)) (application) }
                    }
                }
                noscript { button.button { (self.ctx.say(msg::common_search)) } }
            }
        }
    }

    fn empty_state(&self) -> Html {
        let Search { owner, owner_realm, include_reads, .. } = self.search;
        let hint = if !owner.is_empty() && owner_realm.is_empty() && !owner.contains('@') {
            msg::audit_name_without_realm_means
        } else if *include_reads {
            msg::audit_search_covers_usernames_serials
        } else {
            msg::audit_read_only_events_hidden
        };
        empty_state(self.ctx.language, msg::audit_no_matching_events, hint)
    }

    fn chips(&self) -> Html {
        html! {
            nav.chips aria-label=(self.ctx.say(msg::common_filter)) {
                @for show in EventFilter::ALL {
                    a.chip href=(self.url(show)) aria-current=[(show == self.search.events).then_some("true")] data-part="found" {
                        (show.label(self.ctx.language))
                    }
                }
            }
        }
    }

    fn buttons(&self) -> Html {
        // `/audit/search` includes read-only events by default.
        let reads_param = if self.search.include_reads { "" } else { "looked=false&" };
        let zone = self.zone.as_deref().map(|zone| format!("&zone={}", url_encode(zone))).unwrap_or_default();
        let export = format!(
            "/audit/search?{}{reads_param}outform=csv&headers=true&sortorder=desc{zone}",
            self.search.query(self.search.events)
        );
        html! {
            div.buttons {
                button.button.follow type="button" data-follow aria-pressed="false" { (self.ctx.say(msg::audit_follow)) }
                @if !self.rows.is_empty() {
                    a.button href=(export) download="audit.csv" { (self.ctx.say(msg::common_export_csv)) }
                }
            }
        }
    }
}

/// Renders the column headings. They are hidden from screen readers, which read each entry as one line.
fn column_heads(language: Language) -> Html {
    html! {
        div.columns.soft.small aria-hidden="true" {
            span { (language.say(msg::common_time)) }
            span { (language.say(msg::common_user)) }
            span { (language.say(msg::audit_event)) }
            span { (language.say(msg::audit_details)) }
            span.from { (language.say(msg::audit_client)) }
        }
    }
}

fn day_section(language: Language, rows: &[Row]) -> Html {
    let Some(timestamp) = rows.first().map(|row| &row.timestamp) else { return html! {} };
    html! {
        section.day {
            h2 {
                @match timestamp.day {
                    RelativeDay::Today => (language.say(msg::common_today)),
                    RelativeDay::Yesterday => (language.say(msg::audit_yesterday)),
                    RelativeDay::ThisYear { .. } | RelativeDay::Other { .. } => (timestamp.render_short(language)),
                }
            }
            ol.trail {
                @for group in rows.chunk_by(Row::is_repeat_of) {
                    @match group {
                        [only] => (single_row(language, only)),
                        several => (collapsed_rows(language, several)),
                    }
                }
            }
        }
    }
}

/// Renders the summary line of an entry. `repeat_note` describes how often it was repeated.
fn line(language: Language, row: &Row, repeat_note: Option<&str>) -> Html {
    let label = row.kind.label(language);
    html! {
        summary {
            (row.time_of_day())
            span.who { (row.actor) }
            span.what {
                (row.kind.style().badge(&label))
                @if let Some(repeat_note) = repeat_note { " " span.soft { (repeat_note) } }
                @if !row.is_verified { " " (StatusStyle::Error.badge(&language.say(msg::audit_not_signed))) }
            }
            span.about.soft { @if repeat_note.is_none() || !row.is_token_action() { (row.target) } }
            span.from.soft { (row.client) }
        }
    }
}

fn single_row(language: Language, row: &Row) -> Html {
    html! {
        li {
            details {
                (line(language, row, None))
                (columns(language, row))
            }
        }
    }
}

/// Renders repeated entries as one expandable line.
fn collapsed_rows(language: Language, rows: &[Row]) -> Html {
    let (Some(newest), Some(oldest)) = (rows.first(), rows.last()) else { return html! {} };
    let (count, span) = (
        rows.len(),
        format_duration(language, newest.stored.at.seconds().saturating_sub(oldest.stored.at.seconds())),
    );
    let repeat_note = say!(language, audit_count_times_in_span, count, span);
    html! {
        li {
            details {
                (line(language, newest, Some(&repeat_note)))
                ol.trail { @for row in rows { (single_row(language, row)) } }
            }
        }
    }
}

fn format_duration(language: Language, seconds: u64) -> String {
    match seconds {
        0 | 1 => language.say(msg::audit_one_second).to_owned(),
        2..120 => say!(language, audit_seconds_seconds, seconds),
        120..7200 => say!(language, audit_seconds_minutes, seconds = seconds / 60),
        _ => say!(language, audit_seconds_hours, seconds = seconds / 3600),
    }
}

fn columns(language: Language, row: &Row) -> Html {
    let (stored, date) = (&row.stored, timestamp(row.stored.at));
    // Each tuple is (label, export column name, value).
    let all: [(&str, &str, &str); 12] = [
        (language.say(msg::common_time), "date", &date),
        (language.say(msg::audit_action), "action", &stored.action),
        (language.say(msg::audit_details), "action_detail", &stored.action_detail),
        (language.say(msg::audit_notes), "info", &stored.info),
        (language.say(msg::common_token), "serial", &stored.serial),
        (language.say(msg::common_type), "token_type", &stored.token_type),
        (language.say(msg::common_user), "user", &stored.user),
        (language.say(msg::common_realm), "realm", &stored.realm),
        (language.say(msg::common_administrator), "administrator", &stored.administrator),
        (language.say(msg::audit_client), "client", &stored.client),
        (language.say(msg::common_node), "linotp_server", &stored.server),
        (language.say(msg::audit_request), "X-Request-Id", &stored.request_id),
    ];
    let link = |code: &str, text: &str| match code {
        "serial" if !text.contains(' ') => Some(format!("/manage/tokens/{}", url_encode(text))),
        "user" if !stored.realm.is_empty() && !stored.realm.contains([',', ' ']) => {
            Some(user_events_url(text, &stored.realm))
        }
        "user" | "client" => Some(format!("/manage/audit?q={}", url_encode(text))),
        _ => None,
    };
    html! {
        dl.facts {
            @for (name, code, text) in all.into_iter().filter(|(.., text)| !text.is_empty()) {
                dt { (name) " " code { (code) } }
                dd { @if let Some(address) = link(code, text) { a href=(address) { (text) } } @else { (text) } }
            }
            dt { (language.say(msg::common_signature)) " " code { "sig_check" } }
            dd {
                @if row.is_verified {
                    (StatusStyle::Healthy.badge(&language.say(msg::audit_valid)))
                } @else {
                    (StatusStyle::Error.badge(&language.say(msg::audit_invalid_or_missing)))
                    " " code { "tessera audit verify" }
                }
            }
            dt { (language.say(msg::audit_number)) " " code { "number" } }
            dd { (row.number) }
        }
    }
}

/// Describes the filter of a link from the dashboard, and adds it to the search form so that a search narrows it further.
fn login_filter(ctx: &AdminContext, filter: &LoginFilter) -> Html {
    let outcome = match filter.outcome {
        LoginOutcome::Accepted => ctx.say(msg::common_accepted_logins),
        LoginOutcome::Rejected(None) => ctx.say(msg::common_rejected_logins),
        LoginOutcome::Rejected(Some(reason)) => reason_label(ctx.language, reason),
    };
    html! {
        p.login-filter {
            @for (name, value) in filter.params() { input type="hidden" form="seek" name=(name) value=(value); }
            b { (outcome) }
            @if !filter.realms.is_empty() { " · " (filter.realms.join(", ")) }
            @if let Some(since) = filter.since { " · " (ctx.time(since)) }
            @if let Some(before) = filter.before { " – " (ctx.time(before)) }
            @if filter.since.is_some() && filter.before.is_none() { " – " (ctx.say(msg::audit_now)) }
            " · " a href="/manage/audit" { (ctx.say(msg::audit_clear_filter)) }
        }
    }
}

#[cfg(test)]
mod tests {
    use tessera_core::audit::reason::FailureReason;

    use super::*;

    fn row(at: u64, kind: EventKind, serial: &str) -> Row {
        let exact = format!("2026-12-17T16:20:{:02}.000+00:00", at % 60);
        Row {
            number: at,
            timestamp: Timestamp { exact, day: RelativeDay::Today, hour: 17, minute: 20 },
            kind,
            actor: "alice@office".to_owned(),
            target: serial.to_owned(),
            client: "10.0.0.1".to_owned(),
            is_verified: true,
            stored: AuditRowV1 {
                at: UnixMillis::from_seconds(at),
                serial: serial.into(),
                ..AuditRowV1::default()
            },
        }
    }

    fn page(rows: &[Row], language: Language) -> String {
        let search = Search { text: "a b".to_owned(), events: EventFilter::Logins, ..Search::default() };
        let pager = Pager { page: 1, size: 50, total: 3 };
        AuditPage {
            search: &search,
            ctx: &AdminContext::with_rights(language, &[]),
            zone: None,
            rows,
            pager,
            until: 7,
            oldest: None,
            lost_rows: Some(0),
        }
        .render()
        .into_string()
    }

    #[test]
    fn collapses_repeated_entries() {
        let wrong_otp = |at| row(at, EventKind::Failed(FailureReason::WrongOtp), "T1");
        let rows = [wrong_otp(41), wrong_otp(20), wrong_otp(1), row(0, EventKind::LoggedIn(None), "T1")];
        let english = page(&rows, Language::En);
        assert!(english.contains("3 times in 40 seconds"), "{english}");
        assert_eq!(english.matches("Logged in").count(), 1);
        assert!(page(&rows, Language::De).contains("3-mal in 40 Sekunden"));
        for others in [
            [wrong_otp(5000), wrong_otp(1)],
            [wrong_otp(2), row(1, EventKind::Failed(FailureReason::WrongOtp), "T2")],
            [wrong_otp(2), Row { actor: "bob".to_owned(), ..wrong_otp(1) }],
            [wrong_otp(2), Row { is_verified: false, ..wrong_otp(1) }],
        ] {
            assert!(!page(&others, Language::En).contains("times in"), "{others:?}");
        }
    }

    #[test]
    fn collapses_bulk_actions() {
        let disabled = |at, serial: &str, success| {
            let kind = EventKind::Call {
                path: "admin/disable".to_owned(),
                administrator: "admin".to_owned(),
                success,
            };
            row(at, kind, serial)
        };
        let (one, other) = ("T1", "T2");
        let both = page(&[disabled(2, one, true), disabled(2, other, true)], Language::En);
        assert!(both.contains("2 times in one second"), "{both}");
        let refused = page(&[disabled(2, one, false), disabled(2, other, false)], Language::En);
        assert!(refused.contains("Token not disabled") && !refused.contains("times in"));
    }

    #[test]
    fn links_preserve_the_search_parameters() {
        let text = page(&[row(1, EventKind::LoggedIn(None), "T1")], Language::En);
        for address in [
            "/manage/audit?q=a%20b&amp;show=refused&amp;",
            "/audit/search?q=a%20b&amp;show=logins&amp;looked=false&amp;outform=csv",
        ] {
            assert!(text.contains(address), "{address}: {text}");
        }
        assert!(text.contains("17:20<span class=\"soft\">:01</span>"), "{text}");
    }
}
