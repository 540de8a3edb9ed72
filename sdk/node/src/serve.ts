// Makes this process the host of a service.
import './register';
import { format } from 'node:util';
import { Host } from './host';
import { SocketTransport } from './socket';
import { load_service } from './source';

export function serve(folder: string, socket: string): void {
  const token = process.env.P2P_TOKEN;
  delete process.env.P2P_TOKEN; // the service's child processes must not see it
  const transport = new SocketTransport(socket, (text) => host.receive(text));
  const host: Host = new Host({ transport, folder, token });
  for (const name of ['debug', 'log', 'info', 'warn', 'error'] as const) {
    console[name] = (...words) => host.log.logger[name === 'log' ? 'info' : name](format(...words));
  }
  process.on('unhandledRejection', (error) => host.log.failure('a promise was rejected, and nothing awaited it', error));
  process.on('SIGUSR1', () => {}); // the node sends it to a hung service; by default, Node.js would open its debugger's port
  process.setSourceMapsEnabled(true);
  Error.stackTraceLimit = 30; // the module loader alone can fill the usual 10 frames
  void host.start(() => load_service(folder));
}
