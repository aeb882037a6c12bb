//! Checks the Fluent files in `locales`, and gives each language and message a name in Rust.
//!
//! `i18n-embed-fl` has a similar check, but it covers only English, misses a call that forgets all of its variables, and
//! expands to a hash map, which `core` forbids. Its texts are also allocated, whereas most of ours sit in constant tables.

#![expect(clippy::disallowed_macros, clippy::disallowed_methods, reason = "this runs at build time")]

use std::collections::{BTreeMap, BTreeSet};
use std::error::Error;
use std::fmt::Write as _;
use std::path::Path;
use std::{env, fs};

use fluent_bundle::{FluentBundle, FluentResource};
use fluent_syntax::ast::{Entry, Expression, InlineExpression, Pattern, PatternElement, Resource};

type Outcome<T> = Result<T, Box<dyn Error>>;

/// The language that defines the messages and their variables.
const SOURCE: &str = "en";

/// One checked file.
struct Locale {
    code: String,
    /// The finished text of each message.
    labels: BTreeMap<String, String>,
    /// The variables of each message.
    variables: BTreeMap<String, BTreeSet<String>>,
    /// The Fluent source of the messages that have variables in English.
    templates: String,
}

fn main() -> Outcome<()> {
    println!("cargo::rerun-if-changed=locales");
    let english = read(SOURCE, None)?;
    let mut codes = BTreeSet::new();
    for file in fs::read_dir("locales")? {
        codes.extend(file?.file_name().to_string_lossy().strip_suffix(".ftl").map(str::to_owned));
    }
    let others = codes.iter().filter(|code| *code != SOURCE).map(|code| read(code, Some(&english)));
    let others = others.collect::<Outcome<Vec<_>>>()?;
    let locales: Vec<&Locale> = std::iter::once(&english).chain(&others).collect();
    Ok(fs::write(Path::new(&env::var("OUT_DIR")?).join("catalogue.rs"), generate(&english, &locales)?)?)
}

fn read(code: &str, english: Option<&Locale>) -> Outcome<Locale> {
    let path = format!("locales/{code}.ftl");
    let resource = FluentResource::try_new(fs::read_to_string(&path)?)
        .map_err(|(_, errors)| format!("{path} has syntax errors: {errors:?}"))?;
    let mut bundle = FluentBundle::new(vec![code.parse()?]);
    bundle.set_use_isolating(false);
    bundle.add_resource(&resource).map_err(|errors| format!("{path}: {errors:?}"))?;
    let (mut labels, mut variables, mut templates) = (BTreeMap::new(), BTreeMap::new(), Vec::new());
    for entry in resource.entries() {
        let Entry::Message(message) = entry else { continue };
        let id = message.id.name;
        let pattern = message.value.as_ref().ok_or_else(|| format!("{path}: {id} has no text"))?;
        let mut used = BTreeSet::new();
        collect_variables(pattern, &mut used).map_err(|problem| format!("{path}: {id} {problem}"))?;
        let given = english.map_or(Some(&used), |english| english.variables.get(id));
        let given = given.ok_or_else(|| format!("{path}: {id} does not exist in English"))?;
        if let Some(name) = used.difference(given).next() {
            return Err(format!("{path}: {id} uses ${name}, which the English text does not").into());
        }
        if given.is_empty() {
            labels.insert(id.to_owned(), bundle.format_pattern(pattern, None, &mut Vec::new()).into_owned());
        } else {
            templates.push(entry.clone());
        }
        variables.insert(id.to_owned(), used);
    }
    let mut required = english.iter().flat_map(|english| english.variables.keys());
    if let Some(id) = required.find(|id| !variables.contains_key(*id)) {
        return Err(format!("{path}: {id} is missing").into());
    }
    let templates = fluent_syntax::serializer::serialize(&Resource { body: templates });
    Ok(Locale { code: code.to_owned(), labels, variables, templates })
}

/// Also rejects the parts of Fluent that could fail when the text is shown.
fn collect_variables(pattern: &Pattern<&str>, names: &mut BTreeSet<String>) -> Outcome<()> {
    for element in &pattern.elements {
        let PatternElement::Placeable { expression } = element else { continue };
        let inline = match expression {
            Expression::Inline(inline) => inline,
            Expression::Select { selector, variants } => {
                variants.iter().try_for_each(|variant| collect_variables(&variant.value, names))?;
                selector
            }
        };
        let value = if let InlineExpression::FunctionReference { id, arguments } = inline {
            arguments.positional.first().filter(|_| id.name == "NUMBER")
        } else {
            Some(inline)
        };
        match value {
            Some(InlineExpression::VariableReference { id }) => drop(names.insert(id.name.to_owned())),
            Some(InlineExpression::StringLiteral { .. }) => {}
            _ => return Err("may contain only variables, selectors, quoted text and NUMBER".into()),
        }
    }
    Ok(())
}

fn generate(english: &Locale, locales: &[&Locale]) -> Outcome<String> {
    let (mut variants, mut files) = (Vec::new(), String::new());
    for Locale { code, labels, templates, .. } in locales {
        let (initial, rest) = code.split_at(1);
        variants.push(initial.to_uppercase() + &rest.replace('-', ""));
        let labels: Vec<_> = std::iter::once("").chain(labels.values().map(String::as_str)).collect();
        writeln!(files, "File {{ code: {code:?}, labels: &{labels:?}, templates: {templates:?} }},")?;
    }
    let (count, all) = (locales.len(), variants.join(", Self::"));
    let mut code = format!(
        "#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)] pub enum Language {{ #[default] {} }}
        impl Language {{ pub const ALL: [Self; {count}] = [Self::{all}]; }}
        pub(crate) static FILES: [File; {count}] = [{files}];
        pub mod msg {{ use crate::Label;\n",
        variants.join(", ")
    );
    for (index, id) in english.labels.keys().enumerate() {
        writeln!(code, "pub const {id}: Label = Label({});", index + 1)?;
    }
    code.push_str("}\n#[doc(hidden)] pub mod variables {\n");
    for (id, names) in english.variables.iter().filter(|(_, names)| !names.is_empty()) {
        let fields: Vec<_> = names.iter().map(|name| format!("pub {name}: ()")).collect();
        writeln!(code, "pub struct {id} {{ {} }}", fields.join(", "))?;
    }
    Ok(code + "}\n")
}
