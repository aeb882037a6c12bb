//! `/system/config/…`: the configuration history and configuration files. Tessera extension.

use tessera_api_http::call::Call;
use tessera_api_http::endpoint_doc::{
    Doc, File, Flag, JsonObject, Number, Param, Text, optional, required, value,
};
use tessera_api_http::error::Failure;
use tessera_api_http::reply::{self, Reply};
use tessera_api_ops::config_params::{audit_action, change_options, rollback_target};
use tessera_api_ops::impact;
use tessera_core::decide::config::{
    ApplyConfig, ChangeOptions, ChangeReport, ChangeSummary, DiffConfig, ExportConfig, ItemDiff,
    ListConfigHistory, RollbackConfig,
};
use tessera_core::decision::Refusal;
use tessera_core::secret::SecretText;
use tessera_proto as proto;

const DEFAULT_LIMIT: usize = 50;

const CHANGE_OPTIONS: &[Param] = &[
    optional("dry_run", Flag, "run every check and report the changes, but store nothing"),
    optional(
        "enforce",
        Flag,
        "proceed even if administrators could be locked out or would lose all restrictions, users would need \
         fewer factors, or callers would leave their application",
    ),
    optional("orphan_tokens", Flag, "remove realms and resolvers even if they have tokens"),
    optional("expected_version", Number, "fail unless this is the current version"),
];

fn change(change: ChangeSummary) -> proto::ConfigChange {
    let ChangeSummary { version, at, administrator, client, action, first_items, item_count } = change;
    proto::ConfigChange {
        version,
        time: at.format("%FT%TZ"),
        administrator,
        client,
        action,
        first_items,
        item_count,
    }
}

fn item_diff(ItemDiff { item, operation, fields }: ItemDiff) -> proto::ConfigItemDiff {
    let fields = fields.into_iter().map(|field| proto::ConfigFieldDiff {
        name: field.name,
        before: field.before,
        after: field.after,
    });
    proto::ConfigItemDiff { item, operation: operation.name().to_owned(), fields: fields.collect() }
}

fn report(
    ChangeReport { version, items, warnings }: ChangeReport,
    dry_run: bool,
    impact: Option<proto::Impact>,
) -> Reply {
    reply::value(proto::ConfigReport {
        dry_run,
        version,
        items: items.into_iter().map(item_diff).collect(),
        warnings,
        impact,
    })
}

pub(crate) const HISTORY: Doc =
    Doc::new("Lists changes to the configuration.", &[value::<proto::ConfigHistory>()]).with_params(&[&[
        optional("item", Text, "only changes to items whose path contains this text, such as `policies.vpn`"),
        optional("before", Number, "only changes below this version"),
        optional("limit", Number, "maximum number of changes; 50 by default"),
    ]]);

pub(crate) async fn history(call: Call) -> Result<Reply, Failure> {
    let request = ListConfigHistory {
        item: call.params.get_owned("item"),
        before: call.params.number("before")?,
        limit: call.params.number("limit")?.unwrap_or(DEFAULT_LIMIT),
    };
    let page = call.run(request).await?;
    let changes = page.changes.into_iter().map(change).collect();
    Ok(reply::value(proto::ConfigHistory {
        oldest: page.oldest,
        current: page.current,
        changes,
        has_more: page.has_more,
    }))
}

pub(crate) const DIFF: Doc =
    Doc::new("Compares two versions of the configuration.", &[value::<proto::ConfigDiff>()]).with_params(&[
        &[
            optional("from", Number, "defaults to the version before `to`"),
            optional("to", Number, "defaults to the current version"),
        ],
    ]);

pub(crate) async fn diff(call: Call) -> Result<Reply, Failure> {
    let diff =
        call.run(DiffConfig { from: call.params.number("from")?, to: call.params.number("to")? }).await?;
    let items = diff.items.into_iter().map(item_diff).collect();
    Ok(reply::value(proto::ConfigDiff {
        from: diff.from,
        to: diff.to,
        change: diff.change.map(change),
        items,
    }))
}

pub(crate) const ROLLBACK: Doc =
    Doc::new("Restores an earlier configuration, as a new version.", &[value::<proto::ConfigReport>()])
        .with_params(&[
            &[
                optional("version", Number, "the version to restore"),
                optional("undo", Number, "instead of `version`: the single change to revert"),
            ],
            CHANGE_OPTIONS,
        ])
        .listing();

pub(crate) async fn rollback(call: Call) -> Result<Reply, Failure> {
    let options = change_options(&call.params)?;
    let request = RollbackConfig { target: rollback_target(&call.params)?, options };
    impact::check_factors(&call, request, options).await?;
    let changes = call.run_as_action(audit_action("config/rollback", options), request).await?;
    let impact = impact::of_rollback(&call, request, &changes).await?;
    Ok(report(changes, options.dry_run, impact.as_ref().map(impact::reply)))
}

pub(crate) const EXPORT: Doc =
    Doc::new("Returns the whole configuration, with secrets masked.", &[value::<JsonObject>()])
        .notes("The value has the structure of the file that `tessera config export` writes.");

pub(crate) async fn export(call: Call) -> Result<Reply, Failure> {
    Ok(reply::value(call.run(ExportConfig).await?))
}

pub(crate) const APPLY: Doc =
    Doc::new("Applies a configuration in one transaction.", &[value::<proto::ConfigReport>()])
        .with_params(&[
            &[
                required(
                    "file",
                    File,
                    "JSON as from `/system/config/export`; a masked secret keeps its stored value",
                ),
                optional("prune", Flag, "also remove the items that the file lacks"),
            ],
            CHANGE_OPTIONS,
        ])
        .upload()
        .notes("The structure is that of the configuration file, in JSON and without references.");

pub(crate) async fn apply(mut call: Call) -> Result<Reply, Failure> {
    let document = match call.params.take_file("file") {
        Some((_, bytes)) => {
            SecretText::new(String::from_utf8(bytes).map_err(|_| Refusal::invalid("file", "expected UTF-8"))?)
        }
        None => call.params.take_secret("file").ok_or(Refusal::MissingParameter("file"))?,
    };
    let options = change_options(&call.params)?;
    let request = ApplyConfig { document, prune: call.params.flag("prune")?.unwrap_or(false), options };
    impact::check_factors(&call, request.clone(), options).await?;
    let draft = options
        .dry_run
        .then(|| ApplyConfig { options: ChangeOptions { dry_run: false, ..options }, ..request.clone() });
    let changes = call.run_as_action(audit_action("config/apply", options), request).await?;
    let impact = match draft.filter(|_| !changes.items.is_empty()) {
        Some(draft) => Some(impact::reply(&impact::preview(&call, draft).await?.1)),
        None => None,
    };
    Ok(report(changes, options.dry_run, impact))
}
