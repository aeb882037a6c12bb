//! A browser without scripts: it keeps cookies, submits the forms that it is shown, and changes node on every request.

use std::collections::BTreeMap;
use std::net::Ipv4Addr;

use http::header::{COOKIE, LOCATION, SET_COOKIE};
use http::{Request, StatusCode};

use crate::server::{Server, TestResponse, form_request};

pub(crate) const ISSUER: &str = "https://portal.example.org";
const REDIRECTS_MAX: usize = 5;

pub(crate) type Params = BTreeMap<String, String>;

pub(crate) fn parse(query: &str) -> Params {
    form_urlencoded::parse(query.as_bytes()).into_owned().collect()
}

pub(crate) fn encode(text: &str) -> String {
    form_urlencoded::byte_serialize(text.as_bytes()).collect()
}

/// Applies `changes` to a query. A name without a value removes the parameter.
pub(crate) fn merge(query: &str, changes: &str) -> String {
    let mut params = parse(&format!("{query}&{changes}"));
    params.retain(|_, value| !value.is_empty());
    form_urlencoded::Serializer::new(String::new()).extend_pairs(params).finish()
}

/// Returns the first attribute of this name.
pub(crate) fn attribute(html: &str, name: &str) -> Option<String> {
    let (value, _) = html.split_once(&format!(" {name}=\""))?.1.split_once('"')?;
    Some(value.replace("&quot;", "\"").replace("&lt;", "<").replace("&gt;", ">").replace("&amp;", "&"))
}

#[derive(Clone, Debug)]
pub(crate) struct Form {
    pub(crate) action: String,
    /// The preset fields, form-encoded.
    pub(crate) fields: String,
}

impl TestResponse {
    pub(crate) fn header(&self, name: &str) -> &str {
        self.headers.get(name).map_or("", |value| value.to_str().unwrap())
    }

    /// Returns the first form whose HTML contains `marker`.
    pub(crate) fn find_form(&self, marker: &str) -> Option<Form> {
        let page = self.text();
        let mut forms = page.split("<form").skip(1).filter_map(|rest| rest.split("</form>").next());
        let html = forms.find(|html| html.contains(marker))?;
        let fields = html.split("<input").skip(1).filter_map(|rest| {
            let (tag, _) = rest.split_once('>')?;
            Some(format!("{}={}&", attribute(tag, "name")?, encode(&attribute(tag, "value")?)))
        });
        Some(Form { action: attribute(html, "action")?, fields: fields.collect() })
    }

    #[track_caller]
    pub(crate) fn form(&self, marker: &str) -> Form {
        let Some(form) = self.find_form(marker) else { panic!("no form with {marker}: {}", self.summary()) };
        form
    }

    pub(crate) fn asks_for_password(&self) -> bool {
        self.find_form(PASSWORD_FIELD).is_some()
    }

    /// Returns a parameter of the URL that the reply redirects to.
    pub(crate) fn returned(&self, name: &str) -> Option<String> {
        parse(self.header("location").split_once('?')?.1).remove(name)
    }

    #[track_caller]
    pub(crate) fn code(&self) -> String {
        let Some(code) = self.returned("code") else { panic!("no code: {}", self.summary()) };
        code
    }

    #[track_caller]
    pub(crate) fn assert_no_code(&self, case: &str) {
        assert!(
            self.returned("code").is_none() && !self.status.is_server_error(),
            "{case}: {}",
            self.summary()
        );
    }

    pub(crate) fn summary(&self) -> String {
        format!(
            "{} {} {:.900}",
            self.status,
            self.header("location"),
            self.text().rsplit("<main").next().unwrap()
        )
    }
}

pub(crate) const PASSWORD_FIELD: &str = "name=\"password\"";
pub(crate) const ANSWER_FIELD: &str = "value=\"answer\"";

#[derive(Clone)]
pub(crate) struct Browser<'a> {
    pub(crate) nodes: &'a [Server],
    pub(crate) requests: usize,
    pub(crate) address: Ipv4Addr,
    pub(crate) cookies: Params,
    pub(crate) headers: Vec<(&'static str, &'static str)>,
}

impl<'a> Browser<'a> {
    pub(crate) const fn new(nodes: &'a [Server]) -> Self {
        Self { nodes, requests: 0, address: Ipv4Addr::LOCALHOST, cookies: Params::new(), headers: Vec::new() }
    }

    /// Sends one request, which is a POST if there is a body.
    pub(crate) async fn send(&mut self, url: &str, body: Option<&str>) -> TestResponse {
        let path = url.strip_prefix(ISSUER).unwrap_or(url);
        let cookies: Vec<_> = self.cookies.iter().map(|(name, value)| format!("{name}={value}")).collect();
        let mut request = if body.is_some() { form_request(path) } else { Request::get(path) };
        for (name, value) in &self.headers {
            request = request.header(*name, *value);
        }
        let request =
            request.header(COOKIE, cookies.join("; ")).body(body.unwrap_or_default().to_owned().into());
        self.requests += 1;
        let node = &self.nodes[self.requests % self.nodes.len()];
        let reply = Box::pin(node.send_from(self.address, request.unwrap())).await;
        for line in reply.headers.get_all(SET_COOKIE) {
            let (name, value) = line.to_str().unwrap().split(';').next().unwrap().split_once('=').unwrap();
            self.cookies.insert(name.to_owned(), value.to_owned());
        }
        self.cookies.retain(|_, value| !value.is_empty());
        reply
    }

    /// Follows redirects until one leads away from Tessera.
    pub(crate) async fn navigate(&mut self, url: &str, body: Option<&str>) -> TestResponse {
        let mut reply = self.send(url, body).await;
        for _ in 0..REDIRECTS_MAX {
            assert!(
                !reply.headers.contains_key(LOCATION) || reply.status == StatusCode::SEE_OTHER,
                "{reply:?}"
            );
            let to = reply.header("location").trim_start_matches(ISSUER).to_owned();
            if !to.starts_with('/') || to.starts_with("//") {
                return reply;
            }
            reply = self.send(&to, None).await;
        }
        panic!("{url} redirects in a loop")
    }

    pub(crate) async fn open(&mut self, url: &str) -> TestResponse {
        self.navigate(url, None).await
    }

    pub(crate) async fn submit(&mut self, form: &Form, typed: &str) -> TestResponse {
        self.navigate(&form.action, Some(&merge(&form.fields, typed))).await
    }

    pub(crate) async fn enter_password(&mut self, url: &str, user: &str, password: &str) -> TestResponse {
        let form = self.open(url).await.form(PASSWORD_FIELD);
        self.submit(&form, &format!("username={user}&password={password}")).await
    }

    /// Posts to the second step with the page's CSRF token, whichever methods the page offers.
    pub(crate) async fn force_step(&mut self, url: &str, page: &TestResponse, typed: &str) -> TestResponse {
        let fields = page.find_form("csrf_token").map(|form| form.fields).unwrap_or_default();
        let form = Form { action: url.replace("/authorize?", "/confirm?"), fields: merge(&fields, "serial") };
        self.submit(&form, typed).await
    }

    /// Returns the reply that ends the sign-in, whether or not it has a code.
    pub(crate) async fn sign_in(&mut self, url: &str, user: &str, password: &str, otp: &str) -> TestResponse {
        let page = self.enter_password(url, user, password).await;
        if page.status != StatusCode::OK || page.asks_for_password() {
            return page;
        }
        self.force_step(url, &page, &format!("do=answer&otp={}", encode(otp))).await
    }
}
