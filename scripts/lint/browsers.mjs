// Holds what browsers run against Chromium 80, by MDN's compatibility data.
//
//   node scripts/lint/browsers.mjs LINTERS FILE...
//
// A use that is guarded, or whose absence does no harm, has a comment on the line before it: "newer NAME, NAME: why".
// The check knows no types, so it reports a member only if no interface had one of that name in Chromium 80.

import { readFileSync } from "node:fs";
import { createRequire } from "node:module";
import { resolve } from "node:path";

/** @typedef {ReturnType<NodeJS.Require>} Tree Syntax trees and MDN's data, whose types tsc cannot find from here. */
/** @typedef {(line: number, name: string, feature: Tree) => void} Use */

const CHROMIUM = 80;
/** Chromium 80 has all of its syntax. */
const ECMASCRIPT = 2020;
/** The style sheets' test for browsers without gaps in flex boxes. */
const WITHOUT_FLEX_GAP = "not (gap:revert)";

const [linters, ...files] = process.argv.slice(2);
const load = createRequire(resolve(linters, "package.json"));
const [acorn, walk, cssTree] = ["acorn", "acorn-walk", "css-tree"].map((name) => load(name));
const { api, css, javascript } = load("@mdn/browser-compat-data");
const globals = { ...javascript.builtins, ...api, ...api.Window };

/** @type {Map<string, Tree>} The oldest member of each name. A newer interface is reported where a script first reaches it. */
const members = new Map();
for (const owner of [...Object.values(api), ...Object.values(javascript.builtins)]) {
  for (const [key, feature] of since(owner) <= CHROMIUM ? Object.entries(owner) : []) {
    const name = key.replace(/^(.*)_event$/, "on$1");
    if (feature.__compat && (!members.has(name) || since(feature) < since(members.get(name)))) members.set(name, feature);
  }
}

const sources = files.map((file) => ({ file, text: readFileSync(file, "utf8") }));
for (const { file, text } of sources) {
  const lines = text.split("\n");
  /** @param {number} line @param {string} words */
  const report = (line, words) => {
    console.error(`${file}:${line}: ${words}`);
    process.exitCode = 1;
  };
  /** @type {Use} */
  const use = (line, name, feature) => {
    const marked = /(?:\/\/|\/\*) newer ([^:]+): \S/.exec(lines[line - 2] ?? "")?.[1].split(", ");
    if (!feature?.__compat || since(feature) <= CHROMIUM || marked?.includes(name)) return;
    report(line, `Chromium ${CHROMIUM} lacks ${name}: use an older form, or guard it and write "newer ${name}: why" above`);
  };
  try {
    if (file.endsWith(".js")) checkScript(text, use, file);
    else if (file.endsWith(".css")) checkStyles(text, use);
    else {
      checkStyles(inside("style", text), use);
      checkScript(inside("script", text), use, file);
    }
  } catch (error) {
    if (!(error instanceof SyntaxError)) throw error;
    const { loc, line } = /** @type {Tree} */ (error);
    report(loc?.line ?? line, `not the syntax of Chromium ${CHROMIUM}: ${error.message}`);
  }
}

/** The first Chromium that has a feature under its own name, without a flag. @param {Tree} feature */
function since(feature) {
  const plain = [feature.__compat.support.chrome].flat().filter((one) => !(one.prefix || one.alternative_name || one.flags));
  const whole = plain.some((one) => !one.version_removed) ? plain : [];
  return Math.min(...whole.map((one) => Number.parseFloat(String(one.version_added).replace("≤", "")) || Infinity));
}

/** What a page has in elements of one name, on the lines where it stands. @param {string} tag @param {string} html */
function inside(tag, html) {
  const parts = html.split(new RegExp(`<${tag}\\b[^>]*>([^]*?)</${tag}>`));
  return parts.map((part, index) => (index % 2 ? part : part.replace(/[^\n]/g, ""))).join("");
}

/** @param {string} text @param {Use} use @param {string} file */
function checkScript(text, use, file) {
  const tree = acorn.parse(text, { ecmaVersion: ECMASCRIPT, sourceType: "module", locations: true });
  const own = namesOf(file);
  /** @param {Tree} node @param {string} name @param {Tree} object @param {boolean} isCalled */
  const member = (node, name, object, isCalled) => {
    const owner = object?.name ?? object?.property?.name, line = node.loc.end.line;
    if (["dataset", "elements"].includes(owner)) return;
    const known = ["window", "self", "globalThis"].includes(owner) ? globals : globals[owner];
    const feature = known?.[`${name}_static`] ?? known?.[name];
    if (feature) use(line, name, feature);
    else if (!(isCalled ? own.methods : own.all).has(name)) use(line, name, members.get(name));
  };
  walk.fullAncestor(tree, (/** @type {Tree} */ node, /** @type {unknown} */ _, /** @type {Tree[]} */ ancestors) => {
    const parent = ancestors[ancestors.length - 2], line = node.loc.start.line;
    if (node.type === "Identifier" && !own.variables.has(node.name)) use(line, node.name, globals[node.name]);
    if (node.type === "MemberExpression" && !node.computed) member(node, node.property.name, node.object, parent.callee === node);
    if (node.type === "ObjectPattern") for (const one of node.properties) member(one, one.key?.name, parent.init, false);
    // Any text may be a selector, and a browser throws at one that it does not know.
    const words = node.type === "Literal" ? node.value : node.type === "TemplateElement" && node.value.raw;
    if (typeof words === "string") for (const [, name] of words.matchAll(/:([a-z-]+)/g)) use(line, name, css.selectors[name]);
  });
}

/** The names that the scripts of a folder give to their own things. @param {string} file */
function namesOf(file) {
  const [variables, methods, all] = [new Set(), new Set(), new Set()];
  for (const other of sources.filter((one) => one.file.endsWith(".js") && resolve(one.file, "..") === resolve(file, ".."))) {
    let tree;
    try {
      tree = acorn.parse(other.text, { ecmaVersion: "latest", sourceType: "module" });
    } catch {
      // Its own check reports it.
      continue;
    }
    walk.full(tree, (/** @type {Tree} */ node) => {
      if (node.type === "ImportSpecifier") variables.add(node.local.name);
      if (node.left?.object?.type === "ThisExpression") all.add(node.left.property.name);
      for (const { key, value } of node.type === "ObjectExpression" ? node.properties : node.type === "ClassBody" ? node.body : []) {
        all.add(key?.name);
        if (value?.type.includes("Function")) methods.add(key.name);
      }
    });
    walk.simple(tree, { VariablePattern: (/** @type {Tree} */ node) => variables.add(node.name) });
  }
  return { variables, methods, all };
}

/** @param {string} text @param {Use} use */
function checkStyles(text, use) {
  const tree = cssTree.parse(text, { positions: true, parseCustomProperty: true, onParseError: (/** @type {Error} */ error) => { throw error; } });
  /** @param {Tree} rule @returns {string[]} */
  const selectors = (rule) => rule.prelude.children.toArray().map((/** @type {Tree} */ one) => cssTree.generate(one));
  /** @param {Tree} node @param {string} type @returns {Tree[]} */
  const every = (node, type) => cssTree.findAll(node, (/** @type {Tree} */ one) => one.type === type);
  const fallbacks = every(tree, "Atrule").filter((rule) => rule.prelude && cssTree.generate(rule.prelude) === WITHOUT_FLEX_GAP);
  const spaced = fallbacks.flatMap((block) => every(block, "Rule")).flatMap(selectors);

  cssTree.walk(tree, /** @this {Tree} @param {Tree} node */ function (node) {
    const line = node.loc?.start.line, { type, name, property, unit } = node;
    if (this.atrulePrelude && this.atrule.name === "supports") return;
    if (type === "Atrule") use(line, `@${name}`, css["at-rules"][name]);
    if (type === "Feature") use(line, name, css["at-rules"].media[name]);
    if (type === "FeatureRange") use(line, "ranges", css["at-rules"].media.range_syntax);
    if (type === "NestingSelector" || (type === "Rule" && this.rule)) use(line, "nesting", css.selectors.nesting);
    if (type.startsWith("Pseudo") && !name.startsWith("-")) use(line, name, css.selectors[name]);
    if (name === "not" && every(node, "SelectorList")[0]?.children.size > 1) use(line, "not-list", css.selectors.not.selector_list);
    if (type === "Function") use(line, name, css.types[name] ?? css.types.color[name] ?? css.types.gradient[name] ?? css.types.image[name]);
    if (type === "Dimension") use(line, unit, unitOf(unit));
    const declared = type === "Identifier" && css.properties[this.declaration?.property];
    if (declared && since(declared) <= CHROMIUM) use(line, name, declared[name] ?? css.types.global_keywords[name]);
    if (type !== "Declaration" || property.startsWith("-") || !this.rule) return;
    use(line, property, css.properties[property]);
    const isGrid = /[{;](display:(inline-)?grid|grid-)/.test(cssTree.generate(this.rule.block));
    const isSpaced = (/** @type {string} */ selector) => spaced.some((one) => [">", "::"].some((joint) => one.startsWith(selector + joint)));
    if (/^(row-|column-)?gap$/.test(property) && !isGrid && !selectors(this.rule).every(isSpaced)) {
      use(line, "flex-gap", css.properties.gap.flex_context);
    }
  });
}

/** MDN lists some units by their family. @param {string} unit */
function unitOf(unit) {
  const { length } = css.types, size = { d: "dynamic", l: "large", s: "small" }[/^([dls])v/.exec(unit)?.[1] ?? ""];
  return length[size ? `viewport_percentage_units_${size}` : unit.startsWith("cq") ? "container_query_length_units" : unit];
}
