// responses.mjs DOCUMENT EXCHANGES: checks that the document describes these requests and responses completely, and prints how many
// different members they have. EXCHANGES is a JSON file:
// [{"path": "/cluster/nodes/{id}", "verb": "get", "sent": ..., "status": 200, "type": "application/json", "body": ...}]
//
// A free-form object needs `additionalProperties`. A value of any type needs a description that starts with "Any JSON".
import {readFileSync} from "node:fs";
import Ajv from "ajv/dist/2020.js";

const [document, exchanges] = process.argv.slice(2).map((file) => JSON.parse(readFileSync(file, "utf8")));
const problems = new Set(), observed = new Set(), undescribed = new Set();
const isObject = (value) => typeof value === "object" && value !== null;
const target = (reference) => reference.split("/").slice(1).reduce((part, key) => part?.[key], document);

/** Also covers what no exchange has. */
function checkDocument(part, place) {
  if (!isObject(part) || /^\.paths\.\/rpc\/\w/.test(place)) return; // services write the schemas of their methods
  if (part.$ref && !target(part.$ref)) problems.add(`${place}: dangling reference ${part.$ref}`);
  if ([part.type].flat().includes("object") && !["properties", "additionalProperties", "allOf"].some((key) => key in part))
    problems.add(`${place}: an object needs properties or additionalProperties`);
  for (const [key, inner] of Object.entries(part)) checkDocument(inner, `${place}.${key}`);
}

const ajv = new Ajv.default({strict: false, validateFormats: false, allErrors: true, inlineRefs: false, code: {optimize: false}});
const withPlainNames = (schema) => JSON.parse(JSON.stringify(schema).replaceAll("#/components/schemas/", ""));
const validators = new Map();
function errorsOf(schema, value) {
  if (!validators.has(schema)) validators.set(schema, ajv.compile(withPlainNames(schema)));
  const validate = validators.get(schema);
  return validate(value) ? [] : validate.errors;
}

/** The schema and those of its parts that apply to the value. */
function applying(schema, value) {
  const alternatives = [...(schema.anyOf ?? []), ...(schema.oneOf ?? [])].filter((one) => !errorsOf(one, value).length);
  const parts = [...(schema.$ref ? [target(schema.$ref) ?? {}] : []), ...(schema.allOf ?? []), ...alternatives];
  return [schema, ...parts.flatMap((part) => applying(part, value))];
}

/** A member of a named schema counts once, whichever routes return it. */
function checkMembers(schemas, value, outerPlace) {
  if (!isObject(value)) return;
  const all = schemas.flatMap((schema) => applying(schema, value));
  if (all.some((one) => one === true || one.description?.startsWith("Any JSON"))) return;
  const place = all.find((one) => one.$ref)?.$ref.split("/").pop() ?? outerPlace;
  const collect = (pick) => all.map(pick).filter(Boolean);
  if (Array.isArray(value)) {
    for (const item of value) checkMembers(collect((one) => one.items), item, `${place}[]`);
    return;
  }
  for (const [key, member] of Object.entries(value)) {
    const named = collect((one) => one.properties?.[key]), others = collect((one) => one.additionalProperties);
    if (!named.length && others.length) {
      checkMembers(others, member, `${place}.*`);
      continue;
    }
    const name = `${place}.${key}`;
    observed.add(name);
    if (named.length) checkMembers(named, member, name);
    else if (!undescribed.has(name)) {
      undescribed.add(name);
      problems.add(`${name}: undescribed member, such as ${JSON.stringify(member).slice(0, 300)}`);
    }
  }
}

function checkBody(message, type, body, place) {
  const schema = (message?.$ref ? target(message.$ref) : message)?.content?.[type]?.schema;
  if (!schema) return problems.add(`${place}: no ${type} is described`);
  for (const error of errorsOf(schema, body)) problems.add(`${place}: ${error.instancePath.replace(/\/\d+/g, "[]")} ${error.message}`);
  checkMembers([schema], body, place);
}

checkDocument(document, "");
for (const [name, schema] of Object.entries(document.components.schemas)) ajv.addSchema(withPlainNames(schema ?? {}), name);
for (const {path, verb, sent, status, type, body} of exchanges) {
  const {operationId, requestBody, responses} = document.paths[path][verb];
  if (sent && status < 300) checkBody(requestBody, "application/json", sent, `${operationId}(request)`);
  if (status === 204 && responses[status]) continue;
  checkBody(responses[status] ?? responses[`${String(status)[0]}XX`], type, body, `${operationId}(${status})`);
}
for (const problem of [...problems].sort()) console.log(problem);
console.log(`${observed.size} members observed in ${exchanges.length} exchanges, ${undescribed.size} of them undescribed`);
process.exitCode = problems.size ? 1 : 0;
