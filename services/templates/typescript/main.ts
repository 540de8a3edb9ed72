// @NAME@: a service of p2p_admin, for Node.js 18.19 or later. Save a change while a node runs, and the node loads it.
import { BaseService, Errc, type Infer, type Methods, RpcError, takes } from 'p2p-admin-service'; // comes with the node

export default class Run extends BaseService {
  static SERVICE_NAME = '@NAME@';
  static info = { description: 'Greets its caller' };

  // `public: true`: callable from outside, by HTTP, the command line and other nodes. The default is false: callable
  // only by services of this node. `role` is the minimum role of the caller. `params` is a JSON Schema: arguments that
  // do not match it are rejected. `result` is one too, from which `p2p_admin stubs` makes types for callers.
  static methods = {
    greet: {
      description: 'Greets someone by name',
      public: true,
      role: 'viewer',
      params: takes({ name: { type: 'string', default: 'world' } }),
      result: takes({ greeting: { type: 'string' }, node_id: { type: 'string' } }, 'greeting', 'node_id'),
    },
    set_greeting: {
      description: 'Sets the greeting to use instead of hello',
      public: true,
      role: 'operator',
      params: takes({ greeting: { type: 'string' } }, 'greeting'),
      result: { type: 'null' },
    },
  } satisfies Methods;

  greeting = 'hello';

  greet({ name }: Infer<typeof Run.methods.greet.params>): Infer<typeof Run.methods.greet.result> {
    return { greeting: `${this.greeting}, ${name}`, node_id: this.node_id };
  }

  set_greeting({ greeting }: Infer<typeof Run.methods.set_greeting.params>) {
    // The caller gets this RpcError: a code for programs and a message for people.
    if (greeting.length < 1 || greeting.length > 100)
      throw new RpcError(Errc.invalid_params, 'greeting: must be 1 to 100 characters long');
    this.logger.info(`greeting changed to ${greeting}`);
    this.greeting = greeting;
  }
}
