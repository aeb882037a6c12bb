//! The web pages of administrators. Handlers read parameters, run requests on the node as every call does, and hand what comes
//! back to the crate `tessera-web`, which makes it a page.
//!
//! Forms post to the page they are on and are answered by a redirect (303) that says what was done, so that a reload repeats
//! nothing. Addresses name all that a page shows.

pub(crate) mod administrators;
pub(crate) mod assets;
pub(crate) mod audit;
pub(crate) mod cluster;
pub(crate) mod doctor;
pub(crate) mod enrol;
pub(crate) mod events;
pub(crate) mod fault;
pub(crate) mod form;
pub(crate) mod gateways;
mod health;
pub(crate) mod imports;
pub(crate) mod keys;
pub(crate) mod login;
pub(crate) mod messages;
pub(crate) mod moment;
mod outcome;
pub(crate) mod policies;
pub(crate) mod reports;
pub(crate) mod settings;
pub(crate) mod stores;
pub(crate) mod subscription;
pub(crate) mod tokens;
pub(crate) mod users;
mod visit;

use tessera_core::decide::admins::permissions::AdminView;
use tessera_core::decision::Refusal;
use tessera_core::resolver_name::ADMIN_REALM;
use tessera_core::time::UnixMillis;
use tessera_core::user::RealmName;
use tessera_web::Markup;
use tessera_web::frame::{self, Notice, Place};
use tessera_web::language::Language;
use tessera_web::part::{Tone, When};

use crate::call::Call;
use crate::describe::{Content, Doc};
use crate::error::Failure;
use crate::reply::{Reply, desk_page, see_other};

pub(crate) use health::Pulse;
use outcome::Outcome;
pub(crate) use visit::Visit;

/// Pages are for people: their parameters are those of their forms.
pub(crate) const PAGE: Doc =
    Doc::new("A web page.", &[Content::Other("text/html")]).others("fields of the page");

/// What surrounds a page for the administrator who looks at it.
pub(crate) struct Desk {
    pub(crate) language: Language,
    pub(crate) csrf: String,
    /// What the administrator may do.
    pub(crate) rights: AdminView,
    /// Cluster time.
    pub(crate) now: UnixMillis,
    place: Place,
    administrator: String,
    health: Option<frame::Health>,
    serious_findings: usize,
}

impl Desk {
    /// Finds out what every page needs to know.
    pub(crate) async fn open(call: &Call, place: Place) -> Result<Self, Failure> {
        // By what this node knows, which is at least what the session was checked with. So pages with local access work without a
        // majority.
        let rights = call.shared.node.rights_of(&call.caller).await?.map_err(Failure::Unread)?;
        let health = match rights.has_anywhere("cluster/read") {
            true => Some(call.shared.pulse.health(&call.shared.node).await),
            false => None,
        };
        let serious_findings = match rights.has_anywhere("system/read") {
            true => call.shared.doctor.serious(call).await,
            false => 0,
        };
        Ok(Self {
            language: call.visit.language,
            csrf: call.session.as_ref().map(|session| session.claims.csrf.clone()).unwrap_or_default(),
            rights,
            now: call.shared.node.store().now(),
            place,
            administrator: call
                .caller
                .administrator
                .as_ref()
                .map(|who| who.login.clone())
                .unwrap_or_default(),
            health,
            serious_findings,
        })
    }

    /// Whether the administrator may do this somewhere: a right such as `admin/enable`.
    pub(crate) fn may(&self, right: &str) -> bool {
        self.rights.has_anywhere(right)
    }

    /// Refuses those who may do this nowhere, for pages whose requests would tell them too late.
    pub(crate) fn need(&self, right: &str) -> Result<(), Refusal> {
        let refused = || Refusal::NotAllowed(format!("you do not have the right '{right}'"));
        self.may(right).then_some(()).ok_or_else(refused)
    }

    /// The parts of the desk that the administrator may see.
    fn places(&self) -> Vec<Place> {
        let needed = |place: &Place| match place {
            Place::Tokens => "admin/show",
            Place::Users => "admin/userlist",
            Place::Audit => "audit/view",
            Place::Policies | Place::Stores | Place::Messages | Place::Settings => "system/read",
            Place::Cluster => "cluster/read",
        };
        let all = Place::DAILY.into_iter().chain(Place::SET_UP);
        all.filter(|place| self.may(needed(place))).collect()
    }

    /// The page.
    pub(crate) fn page(&self, title: &str, content: &Markup, notice: Option<Notice<'_>>) -> Reply {
        let frame = frame::Desk {
            language: self.language,
            place: self.place,
            places: &self.places(),
            administrator: &self.administrator,
            csrf: &self.csrf,
            health: self.health,
            serious_findings: self.serious_findings,
            notice,
        };
        desk_page(frame.page(title, content))
    }

    /// The page, with what the last form did.
    pub(crate) fn answer(&self, call: &Call, title: &str, content: &Markup) -> Reply {
        let (did, about) = (call.params.text("did"), call.params.text("about"));
        match did
            .and_then(|what| outcome::told(self, what, about.unwrap_or_default(), call.params.text("count")))
        {
            Some((text, undo)) => {
                self.page(title, content, Some(Notice { tone: Tone::Good, text: &text, undo }))
            }
            None => self.page(title, content, None),
        }
    }

    /// The realms of users in which the administrator may do anything.
    pub(crate) fn realms(&self) -> impl Iterator<Item = &RealmName> {
        let all = self.rights.in_realm.iter();
        all.filter(|(name, rights)| name.as_str() != ADMIN_REALM && !rights.is_empty()).map(|(name, _)| name)
    }

    /// Whether the administrator may make tokens of any type.
    pub(crate) fn may_enroll(&self) -> bool {
        let mut all = self.rights.in_realm.values().flatten().chain(&self.rights.any_realm);
        all.any(|right| right.starts_with("admin/init"))
    }

    /// A moment as the page tells it.
    pub(crate) fn when(&self, call: &Call, at: UnixMillis) -> When {
        moment::when(&call.shared.node.configuration().zone, self.now, at)
    }
}

/// `GET /manage/`: leads to what the administrator works with.
pub(crate) async fn start(call: Call) -> Result<Reply, Failure> {
    let desk = Desk::open(&call, Place::Tokens).await?;
    match desk.places().first() {
        Some(place) => Ok(see_other(place.address())),
        None => Err(Refusal::NotAllowed("no policy gives you a right yet".to_owned()).into()),
    }
}
