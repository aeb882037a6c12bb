//! A streamed long list must match the concatenation of its buffered pages.

use std::fmt::Write as _;

use futures::StreamExt as _;
use http::StatusCode;
use http::header::{CONTENT_LENGTH, CONTENT_TYPE};

use crate::server::{Admin, Server};

const TOKEN_COUNT: usize = 2500;
const USERS: usize = 2200;

/// Returns the text between two markers.
#[track_caller]
fn text_between<'a>(text: &'a str, before: &str, after: &str) -> &'a str {
    let start = text.find(before).unwrap_or_else(|| panic!("no {before}")) + before.len();
    let end = text.rfind(after).unwrap_or_else(|| panic!("no {after}"));
    &text[start..end]
}

/// URLs for a full list and for its pages.
struct List {
    full_url: &'static str,
    page: &'static str,
    /// The number of the first page.
    first: usize,
    /// The markers before the first row and after the last.
    markers: (&'static str, &'static str),
    separator: &'static str,
}

const LISTS: [List; 7] = [
    List {
        full_url: "/admin/show?user_fields=phone,email",
        page: "/admin/show?user_fields=phone,email&pagesize=900&page=",
        first: 1,
        markers: ("\"data\": [", "\n         ],\n         \"resultset\""),
        separator: ",",
    },
    List {
        full_url: "/admin/show?outform=csv&sortby=Userid&sortdir=desc",
        page: "/admin/show?outform=csv&sortby=Userid&sortdir=desc&pagesize=900&page=",
        first: 1,
        markers: ("'User.description'; \n", ""),
        separator: "",
    },
    List {
        full_url: "/manage/tokenview_flexi?rp=100000",
        page: "/manage/tokenview_flexi?rp=900&page=",
        first: 1,
        markers: ("\"rows\": [", "\n         ]\n      }\n   },\n   \"version\""),
        separator: ",",
    },
    List {
        full_url: "/api/v2/tokens/?pageSize=0",
        page: "/api/v2/tokens/?pageSize=900&page=",
        first: 0,
        markers: ("\"pageRecords\": [", "\n         ]\n      }\n   },\n   \"version\""),
        separator: ",",
    },
    List {
        full_url: "/admin/userlist?realm=many&username=*",
        page: "/admin/userlist?realm=many&username=*&rp=900&page=",
        first: 0,
        markers: ("\"value\": [ ", " ], \"queried\""),
        separator: ", ",
    },
    List {
        full_url: "/manage/userview_flexi?realm=many&rp=100000&sortname=surname&sortorder=desc",
        page: "/manage/userview_flexi?realm=many&rp=900&sortname=surname&sortorder=desc&page=",
        first: 1,
        markers: ("\"rows\": [", "\n         ]\n      }\n   },\n   \"version\""),
        separator: ",",
    },
    List {
        full_url: "/api/v2/resolvers/many/users?pageSize=0",
        page: "/api/v2/resolvers/many/users?pageSize=900&page=",
        first: 0,
        markers: ("\"pageRecords\": [", "\n         ]\n      }\n   },\n   \"version\""),
        separator: ",",
    },
];

/// Creates users, a token for every second user, and some unassigned tokens.
async fn populate(admin: &Admin<'_>) -> tempfile::TempDir {
    let dir = tempfile::tempdir().unwrap();
    let file = dir.path().join("passwd");
    let mut users = String::new();
    for number in 0..USERS {
        let name = number * 37 % USERS;
        writeln!(
            users,
            "user{number}:x:{number}:1:First{name} L\u{e4}st{name},room,{name},0,u{name}@example.com:/:/"
        )
        .unwrap();
    }
    std::fs::write(&file, users).unwrap();
    let form = format!("name=many&type=passwdresolver&fileName={}", file.display());
    assert_eq!(admin.post("/system/setResolver", &form).await.value(), true);
    let form = "realm=many&resolvers=useridresolver.PasswdIdResolver.IdResolver.many";
    assert_eq!(admin.post("/system/setRealm", form).await.value(), true);
    let mut tokens = String::new();
    for number in 0..TOKEN_COUNT {
        write!(tokens, "T{number:04},{number:040x}%0A").unwrap();
    }
    let form = format!("type=oathcsv&file={tokens}");
    assert_eq!(admin.post("/admin/loadtokens", &form).await.json()["detail"]["imported"], TOKEN_COUNT);
    let assign = async |number: usize| {
        let form = format!("serial=T{number:04}&user=user{}&realm=many", number * 2);
        assert_eq!(admin.post("/admin/assign", &form).await.value(), true);
    };
    futures::stream::iter((0..USERS / 2).map(assign)).buffer_unordered(16).collect::<Vec<()>>().await;
    dir
}

#[tokio::test(flavor = "multi_thread")]
async fn full_list_matches_paginated_results() {
    let server = Server::start().await;
    let admin = server.admin().await;
    let _dir = populate(&admin).await;
    for List { full_url: full_list, page, first, markers: (before, after), separator: comma } in LISTS {
        let answer = admin.get(full_list).await;
        assert_eq!(answer.status, StatusCode::OK, "{full_list}");
        assert!(!answer.headers.contains_key(CONTENT_LENGTH), "{full_list} was not streamed");
        let all = text_between(&answer.text(), before, after).to_owned();
        let mut pages = Vec::new();
        for number in first..first + 3 {
            let page = admin.get(&format!("{page}{number}")).await;
            assert_eq!(page.headers[CONTENT_TYPE], answer.headers[CONTENT_TYPE]);
            pages.push(text_between(&page.text(), before, after).to_owned());
        }
        let pages = pages.join(comma);
        let first_diff = all.bytes().zip(pages.bytes()).position(|(one, other)| one != other);
        assert!(all == pages, "{full_list}: {} and {} bytes, {first_diff:?}", all.len(), pages.len());
    }
    let full_list = admin.get("/admin/show").await.value();
    let expected_paging =
        serde_json::json!({"pages": 1, "pagesize": TOKEN_COUNT, "tokens": TOKEN_COUNT, "page": 1});
    assert_eq!(full_list["resultset"], expected_paging);
    let owned = full_list["data"].as_array().unwrap().iter().filter(|row| row["User.username"] != "");
    assert_eq!(owned.count(), USERS / 2);
}

#[tokio::test(flavor = "multi_thread")]
async fn errors_are_reported_before_streaming_starts() {
    let server = Server::start().await;
    let admin = server.admin().await;
    admin.enroll("T1", "").await;
    admin.enroll("T2", "").await;
    assert_eq!(admin.get("/admin/show?sortby=Shoe").await.error().0, -311);
    let one = admin.get("/api/v2/tokens/T*").await;
    assert!(one.error().1.contains("more than one token matches T*"), "{}", one.text());
    let html = admin.get("/manage/tokeninfo?serial=T*").await.text();
    assert_eq!(html.matches("LinOtp.TokenSerialnumber").count(), 1);
}
