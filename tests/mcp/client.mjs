// The official client, driven by mcp_kit.py: each line of the input is a call of it, {call,
// parameters}, each line of the output {result} or {error}.
import { createInterface } from 'node:readline';

// Version 1 of the client speaks the revisions of 2025. With MCP_REVISION, version 2 insists on that one.
const pin = process.env.MCP_REVISION;
const modules = pin
  ? ['client', 'client/stdio']
  : ['sdk/client/index.js', 'sdk/client/stdio.js', 'sdk/client/streamableHttp.js'];
const { Client, StdioClientTransport, StreamableHTTPClientTransport } = Object.assign(
  {}, ...await Promise.all(modules.map((name) => import(`@modelcontextprotocol/${name}`))));

const [server, ...more] = process.argv.slice(2);  // URL TOKEN, or a command with its arguments
const client = new Client({ name: 'test', version: '1' }, pin ? { versionNegotiation: { mode: { pin } } } : {});
const callTool = (parameters, options) =>
  pin ? client.callTool(parameters, options) : client.callTool(parameters, undefined, options);
const transport = server.startsWith('http:')
  ? new StreamableHTTPClientTransport(new URL(server), {
      requestInit: { headers: more[0] ? { Authorization: `Bearer ${more[0]}` } : {} },
    })
  : new StdioClientTransport({ command: server, args: more, env: process.env });
let running;

const calls = {
  connect: async () => {
    await client.connect(transport);
    return {
      server: client.getServerVersion(),
      protocol: transport.protocolVersion ?? null,
      session: transport.sessionId ?? null,
    };
  },
  ping: () => client.ping(),
  listTools: (parameters) => client.listTools(parameters),
  callTool: (parameters) => client.callTool(parameters),
  callToolWithProgress: async (parameters) => {
    const progress = [];
    const result = await callTool(parameters, { onprogress: (report) => progress.push(report) });
    return { result, progress };
  },
  startTool: (parameters) => {
    const stop = new AbortController();
    running = { stop, result: callTool(parameters, { signal: stop.signal }) };
    running.result.catch(() => {});
    return {};
  },
  stopTool: () => {
    running.stop.abort('no longer needed');
    return running.result;
  },
};

for await (const line of createInterface({ input: process.stdin })) {
  const { call, parameters } = JSON.parse(line);
  let answer;
  try {
    answer = { result: await calls[call](parameters) };
  } catch (error) {
    answer = { error: { code: error.code ?? null, message: String(error.message) } };
  }
  console.log(JSON.stringify(answer));
}
await client.close();
