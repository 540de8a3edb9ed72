// The page that a service brings along. It runs in a frame without any rights of its own; what it asks for is done here,
// as the user, and only with methods of this service.
import { useEffect, useRef } from 'preact/hooks';

import { callMethod, type Parameters } from '../calls/call.ts';
import { link } from '../base/route.ts';

interface Question {
  p2p: 1;
  id: number | string;
  method: string;
  params?: Parameters;
  bigint?: boolean;
}

export function ServiceFrame({ service }: { service: string }) {
  const frame = useRef<HTMLIFrameElement>(null);
  useEffect(() => {
    const answer = async (event: MessageEvent<Question>) => {
      const asked = event.data;
      if (event.source !== frame.current?.contentWindow || asked?.p2p !== 1) return;
      const reply = (content: object) => (event.source as Window).postMessage({ p2p: 1, id: asked.id, ...content }, '*');
      const [owner, name] = String(asked.method).split(/[./]/);
      if (owner !== service || !name) return reply({ error: { code: 'forbidden', message: `this page can only call methods of the service ${service}` } });
      const { result, problem } = await callMethod(`${owner}/${name}`, asked.params ?? {}, '', { exact: asked.bigint === true });
      reply(problem ? { error: { ...problem, message: problem.detail ?? problem.title } } : { result: result ?? null });
    };
    addEventListener('message', answer);
    return () => removeEventListener('message', answer);
  }, [service]);
  return (
    <>
      <h1><a href={link(['services', service])}>{service}</a></h1>
      <iframe ref={frame} title={service} src={`/ui/services/${encodeURIComponent(service)}/`} sandbox="allow-scripts allow-forms allow-downloads" />
    </>
  );
}
