// Only compiled: the published types accept a correct service, and reject each marked line.
import { BaseService, type Call, cluster, type Hooks, type Infer, type Methods, takes } from 'p2p-admin-service';

declare module 'p2p-admin-service' {
  interface Services {
    shop: {
      sell: { params: { article: string }; result: number; stream: false };
      tail: { params: Record<string, never>; result: string; stream: true };
    };
  }
}

export default class Run extends BaseService<{ limit: number }> implements Hooks {
  static methods = {
    order: {
      role: 'viewer',
      params: takes(
        {
          articles: { type: 'array', items: { enum: ['pear'] } },
          count: { type: 'integer', default: 1 },
          note: { type: 'string' },
        },
        'articles',
      ),
    },
    optional: { params: takes({ note: { type: 'string' } }) },
  } satisfies Methods;

  initialize() {
    this.every(this.config.limit, async () => (await cluster.store_get<number>(this, 'sold')).value?.toFixed());
  }

  preset({ note }: Infer<{ type: 'object'; properties: { note: { type: 'string'; default: null } } }>) {
    // @ts-expect-error: its default is null
    return note.length;
  }

  optional({ note }: Infer<typeof Run.methods.optional.params>) {
    // @ts-expect-error: it may be absent
    return note.length;
  }

  async order({ articles, count }: Infer<typeof Run.methods.order.params>, { signal }: Call) {
    const { shop } = this.proxy;
    for (const article of articles) (count * (await shop.sell({ article }, { signal }))).toFixed();
    for await (const line of shop.tail({}, { stream: true })) line.trim();
    for (const line of await shop.tail()) line.trim();
    for (const answer of await shop.sell({ article: '' }, { all: true })) if (answer.success) answer.result.toFixed();
    // @ts-expect-error: service
    this.proxy.shops;
    // @ts-expect-error: method
    shop.buy;
    // @ts-expect-error: missing parameter
    shop.sell();
    // @ts-expect-error: unknown parameter
    shop.sell({ article: '', count });
    // @ts-expect-error: not a stream
    shop.sell({ article: '' }, { stream: true });
    // @ts-expect-error: result
    (await shop.sell({ article: '' })).trim();
  }
}
