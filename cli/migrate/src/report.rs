//! The migration report: one entry for each item of the old server. It never contains a secret.

mod effect;

use std::collections::BTreeMap;
use std::io;
use std::str::FromStr;

pub use effect::{Direction, Effect, Logins};
use tessera_core::named_enum;
use tessera_core::text::csv;

named_enum! {
    #[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
    pub enum Kind {
        Token = "token",
        Policy = "policy",
        Resolver = "resolver",
        Realm = "realm",
        Provider = "provider",
        Setting = "setting",
        Administrator = "administrator",
        /// A feature of the old server that Tessera lacks.
        Feature = "feature",
    }
}

named_enum! {
    #[derive(Clone, Copy, Debug, Default, PartialEq, Eq, PartialOrd, Ord)]
    pub enum Outcome {
        #[default]
        Copied = "copied",
        Translated = "translated",
        /// The item is migrated, but a part of it is left out.
        Partial = "partial",
        LeftOut = "left out",
    }
}

#[derive(Debug, Default)]
pub struct Entry {
    pub outcome: Outcome,
    /// Whether Tessera may allow something that the old server denied, because part of this item was left out.
    pub weakens_security: bool,
    /// The item's names or types in Tessera, if they differ.
    pub new_names: Vec<String>,
    pub notes: Vec<String>,
    /// The logins whose verdict may change.
    pub affects: Vec<Effect>,
}

impl Entry {
    pub fn note(&mut self, note: impl Into<String>) -> &mut Self {
        let note = note.into();
        if !self.notes.contains(&note) {
            self.notes.push(note);
        }
        self
    }

    pub fn translate_to(&mut self, result: impl Into<String>) -> &mut Self {
        self.outcome = self.outcome.max(Outcome::Translated);
        self.new_names.push(result.into());
        self
    }

    pub fn mark_partial(&mut self, reason: impl Into<String>) -> &mut Self {
        self.outcome = self.outcome.max(Outcome::Partial);
        self.note(reason)
    }

    pub fn mark_left_out(&mut self, reason: impl Into<String>) -> &mut Self {
        self.outcome = Outcome::LeftOut;
        self.new_names.clear();
        self.note(reason)
    }

    /// Announces that the verdict of `logins` may change. The item then counts as a loss, which needs `--accept`.
    pub fn affect(&mut self, direction: Direction, logins: Logins) -> &mut Self {
        self.outcome = self.outcome.max(Outcome::Partial);
        self.weakens_security |= direction != Direction::MayReject;
        self.announce(direction, logins)
    }

    /// Like [`Self::affect`], for a difference that every site has. It needs no `--accept`.
    pub fn announce(&mut self, direction: Direction, logins: Logins) -> &mut Self {
        let effect = Effect { direction, logins };
        if !self.affects.contains(&effect) {
            self.affects.push(effect);
        }
        self
    }

    pub fn is_loss(&self) -> bool {
        self.outcome >= Outcome::Partial
    }
}

#[derive(Debug, Default)]
pub struct Report(BTreeMap<(Kind, String), Entry>);

impl Report {
    /// For an old server on which a lock lasts until it is reset.
    pub(crate) fn announce_expiring_locks(&mut self) {
        self.entry(Kind::Setting, "DefaultLockEnds")
            .note("locks now expire, including those that exist; disable the tokens that must stay unusable")
            .announce(Direction::MayAccept, Logins::with_locked_tokens());
    }

    /// Returns the entry for an item, creating it if needed. A new entry defaults to "copied unchanged".
    pub fn entry(&mut self, kind: Kind, name: &str) -> &mut Entry {
        self.0.entry((kind, name.to_owned())).or_default()
    }

    /// Announces that an old policy with a client condition sees a node's address in forwarded logins, until the
    /// operator has taken the `steps` on the old server.
    pub(crate) fn add_address_rule(&mut self, policy: &str, logins: Logins, steps: &[&str]) {
        let entry = self.entry(Kind::Feature, "side-by-side");
        entry.note(
            "the old server has rules by client address, and may see a node's address in forwarded logins",
        );
        for step in steps {
            entry.note(format!("before you forward logins, {step}"));
        }
        entry.affect(Direction::Either, Logins { clients: Vec::new(), only_side_by_side: true, ..logins });
        self.entry(Kind::Policy, policy).note("depends on the client's address; see feature:side-by-side");
    }

    pub fn keep_only(&mut self, kind: Kind) {
        self.0.retain(|key, _| key.0 == kind);
    }

    pub fn count(&self, kind: Kind, outcome: Outcome) -> usize {
        self.0.iter().filter(|(key, entry)| key.0 == kind && entry.outcome == outcome).count()
    }

    /// Returns the entries by urgency: losses that weaken security, losses that reject logins, other losses, notes,
    /// and then the rest. Among equals, tokens come last.
    pub fn entries(&self) -> Vec<(Kind, &str, &Entry)> {
        let mut entries: Vec<_> =
            self.0.iter().map(|((kind, name), entry)| (*kind, name.as_str(), entry)).collect();
        entries.sort_by_key(|(kind, _, entry)| {
            let is_token = *kind == Kind::Token;
            (
                !entry.weakens_security,
                !entry.is_loss(),
                entry.affects.is_empty(),
                entry.notes.is_empty(),
                is_token,
            )
        });
        entries
    }

    /// Returns the losses that the operator has not accepted, as `kind:name`.
    pub fn unaccepted_losses(&self, accepted: &[Acceptance]) -> Vec<String> {
        let mut losses = self.entries();
        losses.retain(|(kind, name, entry)| {
            entry.is_loss() && !accepted.iter().any(|rule| rule.covers(*kind, name))
        });
        losses.iter().map(|(kind, name, _)| format!("{}:{name}", kind.name())).collect()
    }

    pub fn write_csv(&self, mut file: impl io::Write) -> io::Result<()> {
        // Excel needs the byte order mark to recognize UTF-8.
        file.write_all("\u{feff}kind,name,outcome,weakens_security,becomes,notes,affects\r\n".as_bytes())?;
        for (kind, name, entry) in self.entries() {
            let security = if entry.weakens_security { "yes" } else { "" };
            let (new_names, notes) = (entry.new_names.join(", "), entry.notes.join("; "));
            let affects = entry.affects.iter().map(Effect::to_string).collect::<Vec<_>>().join("; ");
            let cells = [kind.name(), name, entry.outcome.name(), security, &new_names, &notes, &affects];
            file.write_all(csv::spreadsheet_line(cells).as_bytes())?;
        }
        file.flush()
    }
}

/// A value of `--accept`: `all`, `KIND`, `KIND:NAME` or `KIND:PREFIX*`.
#[derive(Clone, Debug)]
pub struct Acceptance {
    kind: Option<Kind>,
    name: String,
}

impl Acceptance {
    fn covers(&self, kind: Kind, name: &str) -> bool {
        self.kind.is_none_or(|accepted| accepted == kind)
            && self.name.strip_suffix('*').map_or(self.name == name, |prefix| name.starts_with(prefix))
    }
}

impl FromStr for Acceptance {
    type Err = String;

    fn from_str(text: &str) -> Result<Self, String> {
        let (kind, name) = text.split_once(':').unwrap_or((text, "*"));
        let kind = Kind::named(kind);
        if kind.is_none() && text != "all" {
            let kinds = Kind::ALL.map(Kind::name).join(", ");
            return Err(format!("expected all, KIND or KIND:NAME, where KIND is one of {kinds}"));
        }
        Ok(Self { kind, name: name.to_owned() })
    }
}
