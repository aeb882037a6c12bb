//! A new node: the question for its name, the commands that bring it into the cluster, and its progress.

use maud::{Markup, html};
use tessera_api_http::language::Language;
use tessera_api_http::say;

use crate::admin::cluster::nodes::view::{JoiningNode, Stage};
use crate::admin::cluster::view::PAGE;
use crate::components::{Form, Note, Timestamp, Tone, button, field, hidden};

/// The question for the new machine.
#[derive(Clone, Debug, Default)]
pub(crate) struct Question<'a> {
    /// What was typed before.
    pub(crate) host: &'a str,
    /// The node whose place the new one takes.
    pub(crate) replaces: Option<u64>,
    /// Why that was refused.
    pub(crate) problem: Option<&'a str>,
    /// The session's secret for forms.
    pub(crate) csrf: &'a str,
}

impl Question<'_> {
    /// The title of the page.
    pub(crate) fn title(&self, language: Language) -> String {
        match self.replaces {
            Some(old) => say!(language, "Replace node {old}", "Knoten {old} ersetzen"),
            None => language.say("Add a node", "Knoten hinzufügen").to_owned(),
        }
    }

    /// The page.
    pub(crate) fn show(&self, language: Language) -> Markup {
        let label =
            language.say("Name or address of the new machine", "Name oder Adresse der neuen Maschine");
        let help = language.say(
            "As the other nodes reach it, such as otp4.example.com",
            "So wie die anderen Knoten sie erreichen, etwa otp4.example.com",
        );
        let input = html! {
            input.input name="host" id="host" value=(self.host) required autofocus autocomplete="off" autocapitalize="none" spellcheck="false"
                aria-describedby="host-help";
        };
        let form = html! {
            @if let Some(old) = self.replaces { (hidden("replaces", &old.to_string())) }
            (field("host", label, help, self.problem, &input))
            div.buttons {
                button.button.main { (language.say("Show the commands", "Befehle anzeigen")) }
                a.button href=(PAGE) { (language.say("Cancel", "Abbrechen")) }
            }
        };
        html! {
            div.work.person {
                header.head { h1 { (self.title(language)) } }
                p.soft.measure {
                    @if let Some(old) = self.replaces {
                        (say!(language, "A new node takes its place. Node {old} is removed when the new one has its data, and never comes back. ",
                            "Ein neuer Knoten tritt an seine Stelle. Knoten {old} wird entfernt, wenn der neue seine Daten hat, und kommt nie wieder. "))
                    }
                    (language.say("You get the commands to paste. Tessera has to be installed on the new machine, with an empty data folder.",
                        "Sie bekommen die Befehle zum Einfügen. Auf der neuen Maschine muss Tessera installiert sein, mit leerem Datenordner."))
                }
                (Form { action: "/manage/cluster/token", csrf: self.csrf }.around("question narrow-form", &form))
            }
        }
    }
}

/// What the commands for a new node are made of. All texts can stand in a shell command and in TOML as they are.
#[derive(Clone, Debug)]
pub(crate) struct NewNode<'a> {
    /// Its number.
    pub(crate) node: u64,
    /// Its token, which is shown only now.
    pub(crate) token: &'a str,
    /// Until when it can be used.
    pub(crate) until: Timestamp,
    /// Its name or address.
    pub(crate) host: &'a str,
    /// The id of the cluster.
    pub(crate) cluster: &'a str,
    /// Where the members are reached by nodes.
    pub(crate) peers: &'a [String],
    /// The ports for nodes and for clients.
    pub(crate) ports: [u16; 2],
    /// Whether nodes speak HTTPS with their clients.
    pub(crate) is_https: bool,
    /// Whether browsers send session cookies over HTTPS only.
    pub(crate) has_secure_cookies: bool,
}

/// The ports that are not written down.
const USUAL_PORTS: [u16; 2] = [7580, 7480];

impl NewNode<'_> {
    /// The command that makes its certificate.
    pub(crate) fn certificate(&self) -> String {
        let Self { node, host, cluster, .. } = self;
        format!(
            "tessera cert node --cluster-id {cluster} --node-id {node} --host {host} --ca ca.pem --ca-key ca-key.pem --out node.pem \
             --key-out node-key.pem"
        )
    }

    /// Its configuration.
    pub(crate) fn configuration(&self) -> String {
        let Self { node, host, cluster, ports: [for_nodes, for_clients], .. } = self;
        let host = if host.contains(':') { format!("[{host}]") } else { (*host).to_owned() };
        let peers: Vec<String> = self.peers.iter().map(|peer| format!("\"{peer}\"")).collect();
        let listen = |port: u16, usual: u16| match port == usual {
            true => String::new(),
            false => format!("listen = \"0.0.0.0:{port}\"\n"),
        };
        let [usual_for_nodes, usual_for_clients] = USUAL_PORTS;
        let http = match self.is_https {
            true => {
                "certificate_file = \"/etc/tessera/https.pem\"\nprivate_key_file = \"/etc/tessera/https-key.pem\"\n"
            }
            false => "plain = true\n",
        };
        let session = if self.has_secure_cookies { "" } else { "\n[session]\ncookie_secure = false\n" };
        format!(
            "[node]\nid = {node}\ndata_dir = \"/var/lib/tessera\"\n\n\
             [cluster]\nid = \"{cluster}\"\n{}advertise = \"{host}:{for_nodes}\"\njoin = [{}]\n\
             key_file = \"/etc/tessera/cluster.key\"\nca_file = \"/etc/tessera/ca.pem\"\n\
             certificate_file = \"/etc/tessera/node.pem\"\nprivate_key_file = \"/etc/tessera/node-key.pem\"\n\n\
             [http]\n{}{http}{session}",
            listen(*for_nodes, usual_for_nodes),
            peers.join(", "),
            listen(*for_clients, usual_for_clients),
        )
    }

    /// The commands that start it and let it join.
    pub(crate) fn start(&self) -> String {
        format!(
            "chown tessera: /etc/tessera/* && chmod 600 /etc/tessera/*\nsystemctl enable --now tessera\n\
             runuser -u tessera -- tessera cluster join --config /etc/tessera/node.toml --token {}",
            self.token
        )
    }

    fn copy(&self) -> String {
        let certificate = if self.is_https { " https.pem https-key.pem" } else { "" };
        let host = if self.host.contains(':') { format!("[{}]", self.host) } else { self.host.to_owned() };
        format!("scp ca.pem cluster.key node.pem node-key.pem{certificate} root@{host}:/etc/tessera/")
    }

    /// The page: its progress, and the commands.
    pub(crate) fn show(&self, language: Language, csrf: &str) -> Markup {
        let coming =
            JoiningNode { node: self.node, stage: Stage::Invited(self.until.clone()), may_change: true };
        let files = match self.is_https {
            true => language.say(
                "cluster.key and ca.pem are those of the other nodes. https.pem is its certificate for clients, with https-key.pem.",
                "cluster.key und ca.pem sind die der anderen Knoten. https.pem ist sein Zertifikat für Clients, mit https-key.pem.",
            ),
            false => language.say(
                "cluster.key and ca.pem are those of the other nodes.",
                "cluster.key und ca.pem sind die der anderen Knoten.",
            ),
        };
        let step = |title: &str, text: &str, command: &str| {
            html! {
                li {
                    h2 { (title) }
                    @if !text.is_empty() { p.soft { (text) } }
                    pre.command tabindex="0" { code { (command) } }
                }
            }
        };
        html! {
            div.work.person {
                header.head { h1 { (say!(language, "Add node {0}", "Knoten {0} hinzufügen", self.node)) } }
                (Progress { node: self.node, stage: Arrival::Comes(coming) }.part(language, csrf))
                ol.steps {
                    (step(
                        language.say("Where ca-key.pem is kept: make its certificate", "Wo ca-key.pem liegt: das Zertifikat erstellen"),
                        "",
                        &self.certificate(),
                    ))
                    (step(language.say("Copy the files to the new machine", "Die Dateien auf die neue Maschine kopieren"), files, &self.copy()))
                    (step(
                        language.say("On the new machine: its configuration", "Auf der neuen Maschine: die Konfiguration"),
                        language.say("What else stands in node.toml of the other nodes belongs here as well.",
                            "Was sonst in node.toml der anderen Knoten steht, gehört auch hierher."),
                        &format!("cat > /etc/tessera/node.toml <<'END'\n{}END", self.configuration()),
                    ))
                    (step(
                        language.say("On the new machine: start it and let it join", "Auf der neuen Maschine: starten und beitreten lassen"),
                        language.say("The token works once and is shown only now.", "Das Token gilt einmal und wird nur jetzt angezeigt."),
                        &self.start(),
                    ))
                }
            }
        }
    }
}

/// The progress of a new node.
#[derive(Clone, Debug)]
pub(crate) struct Progress {
    /// Its number.
    pub(crate) node: u64,
    /// How far it is.
    pub(crate) stage: Arrival,
}

/// How far a new node is.
#[derive(Clone, Debug)]
pub(crate) enum Arrival {
    /// It is on its way.
    Comes(JoiningNode),
    /// It has a vote. So many nodes may fail now.
    Votes(usize),
    /// It was called off, was removed, or its token has expired.
    Gone,
}

impl Progress {
    /// The page.
    pub(crate) fn show(&self, language: Language, csrf: &str) -> Markup {
        html! {
            div.work.person {
                header.head { h1 { (say!(language, "Node {0}", "Knoten {0}", self.node)) } }
                (self.part(language, csrf))
            }
        }
    }

    /// The part that a script keeps up to date until there is nothing to wait for.
    fn part(&self, language: Language, csrf: &str) -> Markup {
        let node = self.node;
        let back = || html! { (button("main", PAGE, None, language.say("To the cluster", "Zum Cluster"))) };
        let address = format!("/manage/cluster/add?node={node}");
        let waits = matches!(self.stage, Arrival::Comes(_));
        html! {
            div #progress data-again=[waits.then_some(&address)] {
                @match &self.stage {
                    Arrival::Comes(coming) => (coming.card(language, csrf)),
                    Arrival::Votes(spare) => (Note {
                        tone: Tone::Good,
                        title: &say!(language, "Node {node} has joined, and votes", "Knoten {node} ist dabei und stimmt ab"),
                        text: &match spare {
                            0 => language.say("No node may fail yet: three are needed for that.", "Noch darf kein Knoten ausfallen: Dafür braucht es drei.").to_owned(),
                            1 => language.say("One node may fail now.", "Ein Knoten darf jetzt ausfallen.").to_owned(),
                            _ => say!(language, "{spare} nodes may fail now.", "{spare} Knoten dürfen jetzt ausfallen."),
                        },
                        buttons: Some(back()),
                    }.answer()),
                    Arrival::Gone => (Note {
                        tone: Tone::Plain,
                        title: &say!(language, "Node {node} does not come", "Knoten {node} kommt nicht"),
                        text: language.say("It was called off or removed, or its token has expired. Add a node again, and it gets a new number.",
                            "Er wurde abgesagt oder entfernt, oder sein Token ist abgelaufen. Fügen Sie erneut einen Knoten hinzu, er bekommt eine neue Nummer."),
                        buttons: Some(back()),
                    }.answer()),
                }
            }
        }
    }
}
