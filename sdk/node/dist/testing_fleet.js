"use strict";
Object.defineProperty(exports, "__esModule", { value: true });
exports.Fleet = void 0;
// The test kit's machines and jobs. Limits and errors follow the node's, which tests/api/fleet_kits_test.py checks.
const node_crypto_1 = require("node:crypto");
const node_util_1 = require("node:util");
const options_1 = require("./options");
const scope_1 = require("./scope");
const testing_errors_1 = require("./testing_errors");
const testing_runbook_1 = require("./testing_runbook");
const MOST_RUNNING = 4;
const MOST_DAILY_STARTS = 200;
const MOST_FINISHED = 20;
const MOST_WAIT = 3600;
const DAY_MS = 86_400_000;
const DEADLINE_MARGIN = 2; // seconds that a wait leaves to its caller, or a quarter of the caller's time
const STATUSES = ['alive', 'suspected', 'dead', 'left'];
/** What the copies of one service see of the cluster. Time passes with the clock of each harness that uses it. */
class Fleet {
    started = [];
    #machines = new Map();
    #runbooks = new Map();
    #jobs = [];
    #clocks = [];
    #faults = new testing_errors_1.Faults('start_runbook');
    /** Adds or replaces a machine. At first there is only the service's own. */
    set_node(id, facts = {}) {
        (0, options_1.check_options)('set_node', facts, ['status', 'labels', 'address', 'role']);
        const { address = '127.0.0.1', role = 'worker', status = 'alive', labels = {} } = facts;
        if (!STATUSES.includes(status))
            throw new TypeError(`set_node: expected one of ${STATUSES.join(', ')}, got ${status}`);
        this.#machines.set(id, { id, address, role, status, labels });
    }
    remove_node(id) {
        if (!this.#machines.delete(id))
            throw new TypeError(`remove_node: there is no machine ${id}`);
    }
    /** Lets the service start this runbook. */
    grant(name, runbook = {}) {
        (0, options_1.check_options)('grant', runbook, ['run', 'nodes', 'params', 'defaults', 'batch', 'seconds']);
        this.#runbooks.set(name, runbook);
    }
    /** Also cancels the runbook's jobs. */
    revoke(name) {
        if (!this.#runbooks.delete(name))
            throw new TypeError(`revoke: ${name} was not granted`);
        for (const job of this.#running().filter(({ runbook }) => runbook === name)) {
            job.ends = this.#now();
            job.end = (0, testing_runbook_1.unfinished)(job.results, 'cancelled');
        }
    }
    /** Fails the next starts. */
    fail_start(reason, options) {
        this.#faults.plan(reason, options);
    }
    /** For the harness: the methods of `_node`. */
    handlers(node_id, clock) {
        if (!this.#machines.has(node_id))
            this.set_node(node_id);
        this.#clocks.push(clock);
        return {
            nodes: () => this.#nodes(),
            start_runbook: ({ name, nodes, params, key }) => this.#start(name, nodes ?? null, params ?? {}, key ?? (0, node_crypto_1.randomUUID)()),
            job: ({ id, wait }) => this.#follow(clock, id, wait ?? 0),
        };
    }
    #now() {
        return this.#clocks.reduce((sum, clock) => sum + clock.now(), 0);
    }
    #running() {
        return this.#jobs.filter((job) => this.#now() < job.ends);
    }
    #of_last_day() {
        return this.#jobs.filter((job) => this.#now() < job.began + DAY_MS);
    }
    #is_kept(job) {
        return this.#jobs.filter(({ ends }) => job.ends < ends && ends <= this.#now()).length < MOST_FINISHED;
    }
    #nodes() {
        return [...this.#machines.values()].sort((one, other) => (one.id < other.id ? -1 : 1));
    }
    #start(name, nodes, params, key) {
        (0, testing_errors_1.check)(typeof name === 'string' && /^[a-z][a-z0-9_-]{0,55}$/.test(name), 'name: expected the name of a runbook');
        (0, testing_errors_1.check)(nodes === null || (Array.isArray(nodes) && nodes.length > 0), 'nodes: expected a list of at least one machine');
        (0, testing_errors_1.check)((0, testing_errors_1.is_text)(key, 1, 255), 'key: expected 1 to 255 bytes');
        const request = { name, nodes: nodes && new Set(nodes), params };
        return this.#faults.write(() => this.#start_once(request, key), { key });
    }
    #start_once(request, key) {
        const runbook = this.#granted(request.name);
        const job = this.#of_last_day().find((each) => each.key === key);
        if (!job)
            return this.#begin(runbook, request, key);
        const job_id = job.id;
        if (!(0, node_util_1.isDeepStrictEqual)(job.request, request))
            throw (0, testing_errors_1.node_error)('conflict', `key: it has started job ${job_id} with another request; use a new key`, { job_id });
        if (!this.#is_kept(job))
            throw (0, testing_errors_1.node_error)('conflict', `key: it was used for job ${job_id}, which is no longer kept`, { reason: 'key_used', job_id });
        return job_id;
    }
    #granted(name) {
        const runbook = this.#runbooks.get(name);
        if (runbook)
            return runbook;
        const advice = `a cluster needs \`runbook set --for\`, and a test fleet.grant('${name}')`;
        throw (0, testing_errors_1.node_error)('forbidden', `runbook ${name}: it is not granted to this service; ${advice}`, { reason: 'not_granted' });
    }
    #begin(runbook, request, key) {
        const machines = this.#select(runbook, request);
        const params = (0, testing_runbook_1.values_for)(runbook, request.params);
        const id = `${String(this.#jobs.length + 1).padStart(8, '0')}-test`;
        const start = { id, runbook: request.name, nodes: machines.map((machine) => machine.id), params, key };
        this.#check_limits(start, runbook.batch);
        const results = machines.map((machine) => (0, testing_runbook_1.result_on)(machine, runbook, params));
        const began = this.#now();
        const ends = results.some(testing_runbook_1.was_reached) ? began + Math.round((runbook.seconds ?? 1) * 1000) : began;
        this.started.push(start);
        this.#jobs.push({ ...start, request, results, began, ends, end: (0, testing_runbook_1.finished)(results) });
        return id;
    }
    #select(runbook, { name, nodes }) {
        const selection = this.#nodes().filter(({ id }) => runbook.nodes?.includes(id) ?? true);
        if (selection.length === 0)
            throw (0, testing_errors_1.node_error)('node_not_found', 'no node matches');
        const outside = [...(nodes ?? [])].filter((node) => !selection.some(({ id }) => id === node));
        (0, testing_errors_1.check)(outside.length === 0, `runbook ${name}: it does not select ${outside.join(', ')}`);
        return selection.filter(({ id }) => nodes?.has(id) ?? true);
    }
    #check_limits({ runbook, nodes }, batch = Infinity) {
        if (this.#running().length >= MOST_RUNNING)
            throw (0, testing_errors_1.node_error)('rate_limited', `a service may have at most ${MOST_RUNNING} running jobs`, {
                reason: 'running',
                retry_after: 10,
            });
        if (this.#of_last_day().length >= MOST_DAILY_STARTS)
            throw (0, testing_errors_1.node_error)('rate_limited', `a service may start at most ${MOST_DAILY_STARTS} jobs per day`, {
                reason: 'daily',
                retry_after: 600,
            });
        const busy = this.#running().flatMap((job) => (job.runbook === runbook ? job.results.filter(testing_runbook_1.was_reached) : []));
        if (busy.length > 0 && busy.length + nodes.length > batch)
            throw (0, testing_errors_1.node_error)('conflict', `runbook ${runbook}: another job would exceed its batch; try again when the last has ended`);
    }
    async #follow(clock, id, wait) {
        (0, testing_errors_1.check)((0, testing_errors_1.is_text)(id, 1, Infinity), 'id: expected the id of a job');
        (0, testing_errors_1.check)(typeof wait === 'number' && wait >= 0 && wait <= MOST_WAIT, `wait: expected 0 to ${MOST_WAIT} seconds`);
        const job = this.#jobs.find((each) => each.id === id);
        if (!job || !this.#is_kept(job))
            throw (0, testing_errors_1.node_error)('not_found', `this service has no job ${id}`);
        const { remaining } = (0, scope_1.context)();
        const until = clock.now() + Math.min(wait, remaining - Math.min(remaining / 4, DEADLINE_MARGIN)) * 1000;
        const left = () => Math.min(until - clock.now(), job.ends - this.#now());
        while (left() > 0 && !(0, scope_1.context)().cancelled)
            await clock.sleep(Math.min(left(), 1000)); // the test may revoke it meanwhile
        const running = this.#now() < job.ends;
        const { status, nodes } = running ? (0, testing_runbook_1.unfinished)(job.results, 'running') : job.end;
        return { id, runbook: job.runbook, status, running, ok: status === 'done', nodes };
    }
}
exports.Fleet = Fleet;
