//! Renders the hostname form, setup commands and join progress for a new node.

use maud::{Html, html};
use tessera_api_http::language::Language;
use tessera_api_http::say;

use crate::admin::cluster::nodes::view::{JoiningNode, Stage};
use crate::admin::cluster::page::PAGE;
use crate::components::form::cancel_button;
use crate::components::{Form, Note, Timestamp, Tone, button, field, hidden_input};

#[derive(Clone, Debug, Default)]
pub(crate) struct HostForm<'a> {
    pub(crate) host: &'a str,
    pub(crate) replaces: Option<u64>,
    pub(crate) problem: Option<&'a str>,
    pub(crate) csrf: &'a str,
}

impl HostForm<'_> {
    pub(crate) fn title(&self, language: Language) -> String {
        match self.replaces {
            Some(old) => say!(language, "Replace node {old}", "Knoten {old} ersetzen"),
            None => language.say("Add a node", "Knoten hinzufügen").to_owned(),
        }
    }

    pub(crate) fn render(&self, language: Language) -> Html {
        let label = language.say("Hostname or IP address", "Hostname oder IP-Adresse");
        let help = language.say(
            "The address that other nodes use to reach the new node, such as otp4.example.com",
            "Die Adresse, unter der die anderen Knoten den neuen erreichen, etwa otp4.example.com",
        );
        let input = html! {
            input.input name="host" id="host" value=(self.host) required autofocus autocomplete="off" autocapitalize="none" spellcheck="false"
                aria-describedby="host-help";
        };
        let form = html! {
            @if let Some(old) = self.replaces { (hidden_input("replaces", &old.to_string())) }
            (field("host", label, help, self.problem, &input))
            div.buttons {
                button.button.main { (language.say("Show commands", "Befehle anzeigen")) }
                (cancel_button(language, PAGE))
            }
        };
        html! {
            div.work.person {
                header.head { h1 { (self.title(language)) } }
                p.soft.measure {
                    @if let Some(old) = self.replaces {
                        (say!(language, "Node {old} is removed permanently once the new node is in sync. ",
                            "Knoten {old} wird endgültig entfernt, sobald der neue Knoten synchron ist. "))
                    }
                    (language.say("The next page shows the commands to run. Tessera must be installed on the new host, with an empty data directory.",
                        "Die nächste Seite zeigt die nötigen Befehle. Auf dem neuen Host muss Tessera installiert \
                         und das Datenverzeichnis leer sein."))
                }
                (Form { action: "/manage/cluster/token", csrf: self.csrf }.wrap("question narrow-form", &form))
                p.soft.measure {
                    (language.say("If you created the cluster with “tessera setup”, run this on a node instead: ",
                        "Wenn Sie den Cluster mit „tessera setup“ erstellt haben, führen Sie stattdessen auf einem Knoten aus: "))
                    code { "tessera setup token" @if let Some(old) = self.replaces { " --replace " (old) } }
                }
            }
        }
    }
}

/// Inputs for the setup commands. All strings must be safe to embed unescaped in shell commands and TOML.
#[derive(Clone, Debug)]
pub(crate) struct NewNode<'a> {
    pub(crate) node: u64,
    /// The join token, shown only once.
    pub(crate) token: &'a str,
    pub(crate) expires_at: Timestamp,
    pub(crate) host: &'a str,
    pub(crate) cluster: &'a str,
    /// Cluster addresses of the current members.
    pub(crate) peers: &'a [String],
    /// The cluster port and the HTTP port.
    pub(crate) ports: [u16; 2],
    pub(crate) is_https: bool,
    pub(crate) has_secure_cookies: bool,
}

/// Default ports, which the generated configuration omits.
const DEFAULT_PORTS: [u16; 2] = [7580, 7480];

impl NewNode<'_> {
    pub(crate) fn certificate_command(&self) -> String {
        let Self { node, host, cluster, .. } = self;
        format!(
            "tessera cert node --cluster-id {cluster} --node-id {node} --host {host} --ca ca.pem --ca-key ca-key.pem --out node.pem \
             --key-out node-key.pem"
        )
    }

    pub(crate) fn configuration(&self) -> String {
        let Self { node, host, cluster, ports: [raft_port, http_port], .. } = self;
        let host = if host.contains(':') { format!("[{host}]") } else { (*host).to_owned() };
        let peers: Vec<String> = self.peers.iter().map(|peer| format!("\"{peer}\"")).collect();
        let listen_line = |port: u16, default_value: u16| match port == default_value {
            true => String::new(),
            false => format!("listen = \"0.0.0.0:{port}\"\n"),
        };
        let [default_raft_port, default_http_port] = DEFAULT_PORTS;
        let http = match self.is_https {
            true => {
                "certificate_file = \"/etc/tessera/https.pem\"\nprivate_key_file = \"/etc/tessera/https-key.pem\"\n"
            }
            false => "plain = true\n",
        };
        let session = if self.has_secure_cookies { "" } else { "\n[session]\ncookie_secure = false\n" };
        format!(
            "[node]\nid = {node}\ndata_dir = \"/var/lib/tessera\"\n\n\
             [cluster]\nid = \"{cluster}\"\n{}advertise = \"{host}:{raft_port}\"\njoin = [{}]\n\
             key_file = \"/etc/tessera/cluster.key\"\nca_file = \"/etc/tessera/ca.pem\"\n\
             certificate_file = \"/etc/tessera/node.pem\"\nprivate_key_file = \"/etc/tessera/node-key.pem\"\n\n\
             [http]\n{}{http}{session}",
            listen_line(*raft_port, default_raft_port),
            peers.join(", "),
            listen_line(*http_port, default_http_port),
        )
    }

    pub(crate) fn start_commands(&self) -> String {
        format!(
            "chown tessera: /etc/tessera/* && chmod 600 /etc/tessera/*\nsystemctl enable --now tessera\n\
             runuser -u tessera -- tessera cluster join --config /etc/tessera/node.toml --token {}",
            self.token
        )
    }

    fn copy_command(&self) -> String {
        let certificate = if self.is_https { " https.pem https-key.pem" } else { "" };
        let host = if self.host.contains(':') { format!("[{}]", self.host) } else { self.host.to_owned() };
        format!("scp ca.pem cluster.key node.pem node-key.pem{certificate} root@{host}:/etc/tessera/")
    }

    pub(crate) fn render(&self, language: Language, csrf: &str) -> Html {
        let joining =
            JoiningNode { node: self.node, stage: Stage::Invited(self.expires_at.clone()), may_change: true };
        let files = match self.is_https {
            true => language.say(
                "Use the same cluster.key and ca.pem as on the other nodes. https.pem and https-key.pem are the new \
                 node’s HTTPS certificate and key.",
                "cluster.key und ca.pem sind dieselben wie auf den anderen Knoten. https.pem und https-key.pem sind \
                 HTTPS-Zertifikat und Schlüssel des neuen Knotens.",
            ),
            false => language.say(
                "Use the same cluster.key and ca.pem as on the other nodes.",
                "cluster.key und ca.pem sind dieselben wie auf den anderen Knoten.",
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
                (Progress { node: self.node, stage: JoinStatus::Joining(joining) }.fragment(language, csrf))
                ol.steps {
                    (step(
                        language.say("On the host with ca-key.pem: create the node certificate", "Auf dem Host mit ca-key.pem: Zertifikat erstellen"),
                        "",
                        &self.certificate_command(),
                    ))
                    (step(language.say("Copy the files to the new host", "Dateien auf den neuen Host kopieren"), files, &self.copy_command()))
                    (step(
                        language.say("On the new host: write the configuration", "Auf dem neuen Host: Konfiguration anlegen"),
                        language.say("Add any other settings from node.toml on the existing nodes.",
                            "Übernehmen Sie weitere Einstellungen aus der node.toml der anderen Knoten."),
                        &format!("cat > /etc/tessera/node.toml <<'END'\n{}END", self.configuration()),
                    ))
                    (step(
                        language.say("On the new host: start Tessera and join the cluster", "Auf dem neuen Host: Tessera starten und dem Cluster beitreten"),
                        language.say("The join token is single-use and will not be shown again.", "Das Einmal-Token wird nicht erneut angezeigt."),
                        &self.start_commands(),
                    ))
                }
            }
        }
    }
}

#[derive(Clone, Debug)]
pub(crate) struct Progress {
    pub(crate) node: u64,
    pub(crate) stage: JoinStatus,
}

#[derive(Clone, Debug)]
pub(crate) enum JoinStatus {
    Joining(JoiningNode),
    /// The node is a voter. Holds the number of failures the cluster now tolerates, if it has a quorum.
    Joined(Option<usize>),
    /// The join was cancelled, the node was removed, or the join token expired.
    Aborted,
}

impl Progress {
    pub(crate) fn render(&self, language: Language, csrf: &str) -> Html {
        html! {
            div.work.person {
                header.head { h1 { (say!(language, "Node {0}", "Knoten {0}", self.node)) } }
                (self.fragment(language, csrf))
            }
        }
    }

    /// Renders the HTML fragment that the page's script polls until the join attempt ends.
    fn fragment(&self, language: Language, csrf: &str) -> Html {
        let node = self.node;
        let back = || html! { (button("main", PAGE, None, language.say("Back to cluster", "Zum Cluster"))) };
        let address = format!("/manage/cluster/add?node={node}");
        let is_pending = matches!(self.stage, JoinStatus::Joining(_));
        html! {
            div #progress data-again=[is_pending.then_some(&address)] {
                @match &self.stage {
                    JoinStatus::Joining(joining) => (joining.card(language, csrf)),
                    JoinStatus::Joined(tolerated) => (Note {
                        tone: Tone::Success,
                        title: &say!(language, "Node {node} has joined as a voter", "Knoten {node} ist dem Cluster beigetreten"),
                        text: &match tolerated {
                            None => language.say("The cluster has no quorum at the moment.", "Der Cluster hat zurzeit kein Quorum.").to_owned(),
                            Some(0) => language.say("The cluster needs three nodes to tolerate a failure.", "Der Cluster braucht drei Knoten, um einen Ausfall zu verkraften.").to_owned(),
                            Some(1) => language.say("The cluster now tolerates 1 failure.", "Der Cluster verkraftet jetzt 1 Ausfall.").to_owned(),
                            Some(tolerated) => say!(language, "The cluster now tolerates {tolerated} failures.", "Der Cluster verkraftet jetzt {tolerated} Ausfälle."),
                        },
                        buttons: Some(back()),
                    }.banner()),
                    JoinStatus::Aborted => (Note {
                        tone: Tone::Info,
                        title: &say!(language, "Node {node} did not join", "Knoten {node} ist nicht beigetreten"),
                        text: language.say("The join was cancelled, the node was removed, or its join token expired. If you add the node again, it gets a new ID.",
                            "Der Beitritt wurde abgebrochen, der Knoten entfernt oder sein Token ist abgelaufen. \
                             Wenn Sie ihn erneut hinzufügen, erhält er eine neue ID."),
                        buttons: Some(back()),
                    }.banner()),
                }
            }
        }
    }
}
