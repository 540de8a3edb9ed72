// Follows the plans of rights_test.py.
import { once } from 'node:events';
import { setTimeout as delay } from 'node:timers/promises';
import PQueue from 'p-queue';
import { BaseService, Errc, RpcError } from 'p2p-admin-service';

export default class Run extends BaseService {
  static methods = {
    viewer: { public: true, role: 'viewer' },
    editor: { public: true, role: 'operator' },
    admin: { public: true, role: 'admin' },
    report: { public: true },
  };
  seen = {};
  busy = 0;
  queue = new PQueue({ concurrency: 1 });
  viewer = this.follow;
  editor = this.follow;
  admin = this.follow;

  report() {
    return { seen: this.seen, busy: this.busy };
  }

  async follow({ plan }, call) {
    this.seen[plan.id] = { user: call.caller.user, role: call.caller.role };
    let end;
    const ended = new Promise((resolve) => {
      end = resolve;
    });
    try {
      const started = plan.steps.map((step) => this.start(step, call, ended));
      await Promise.all(started.filter((_, index) => !plan.steps[index].late));
      if (plan.end === 'hang' && !call.cancelled) await once(call.signal, 'abort');
      if (plan.end === 'fail') throw new RpcError(Errc.conflict, 'planned');
    } finally {
      end();
    }
  }

  start(step, call, ended) {
    const proxy = step.how === 'queue' ? call.proxy : this.proxy;
    const options = { timeout_ms: step.timeout_ms, as_service: step.how === 'as_service' };
    const send = () => proxy[step.service][step.method]({ plan: step }, options);
    const run = async () => {
      if (step.late) await ended;
      await delay(step.pause_ms);
      await (step.how === 'queue' ? this.in_turn(send) : send());
    };
    const work = step.how === 'spawn' ? this.spawn(run).done : run();
    this.busy += 1;
    work.catch(() => {}).then(() => this.busy--);
    return work;
  }

  /** A job that has to wait starts in the context of the one before it. */
  in_turn(send) {
    return new Promise((resolve) => this.queue.add(() => delay(10).then(() => resolve(send()))));
  }
}
