// What a user writes: calls with types that openapi-typescript has generated from a node's document (p2p.d.ts).
import createClient from "openapi-fetch";
import type {components, paths} from "./p2p.js";

declare const process: {argv: string[]};
const [, , baseUrl, token] = process.argv;
const node = createClient<paths>({baseUrl, headers: {Authorization: `Bearer ${token}`}});

const sum = await node.POST("/rpc/sums/add", {body: {params: {left: 2}}});
const total: number | undefined = sum.data?.result;
// @ts-expect-error: the generated types know the method's parameters
const wrong = await node.POST("/rpc/sums/add", {body: {params: {left: "two"}}});
// @ts-expect-error: this request needs a body
export const withoutBody = () => node.POST("/admin/users");
const ping = await node.POST("/rpc/system/ping", {});
const first = await node.GET("/cluster/nodes", {params: {query: {limit: 1}}});
const id: string = first.data?.nodes[0].node_id ?? "";
const one = await node.GET("/cluster/nodes/{id}", {params: {path: {id}}});
const unknown = await node.GET("/cluster/nodes/{id}", {params: {path: {id: "nobody"}}});

/** A route that can stream may also return text. */
function dataOf<T>({data, error}: {data?: T | string; error?: unknown}): T {
  if (data === undefined || typeof data === "string") throw new Error(JSON.stringify(error));
  return data;
}

const request: components["schemas"]["JobRequest"] = {command: "echo $WORD", env: {WORD: "hello"}, select: {nodes: [id]}, batch: "50%"};
const plan = dataOf(await node.POST("/jobs", {body: {...request, dry_run: true}}));
const batches: string[][] = plan.batches ?? [];
// @ts-expect-error: the generated types know the selectors
const select: typeof request.select = {machines: [id]};
const misspelled = await node.POST("/jobs", {body: {command: "true", select}});
const started = dataOf(await node.POST("/jobs", {body: request}));
if (started.job_id === undefined) throw new Error("no job was started");
const ofJob = {params: {path: {id: started.job_id}}};
await node.GET("/jobs/{id}/output", {params: {...ofJob.params, query: {follow: "1"}}, parseAs: "text"});
const job = dataOf(await node.GET("/jobs/{id}", ofJob));
const output = dataOf(await node.GET("/jobs/{id}/output", ofJob)).output.map((row) => row.text);

dataOf(await node.POST("/runbooks", {body: {runbooks: [{name: "page", job: {command: "true", select: {nodes: "*"}}}]}}));
dataOf(await node.POST("/notify/receivers", {body: {name: "pager", runbook: "page", on: ["failed"]}}));
const receiver = dataOf(await node.GET("/notify")).receivers.find((one) => one.name === "pager");
const all = dataOf(await node.POST("/admin/broadcast", {body: {method: "sums/add", params: {left: 4}, select: {nodes: ["*"]}}}));

console.log(
  JSON.stringify({
    total,
    wrong: wrong.response.status,
    pong: ping.data?.result.pong,
    node: one.data?.node_id === id,
    unknown: unknown.error?.code,
    batches,
    misspelled: misspelled.response.ok,
    outcomes: job.nodes?.map((row) => row.outcome),
    output,
    receiver: receiver?.on,
    sums: all.results.map((row) => row.result),
  }),
);
