// The client for pages that services bring (docs/guide/web-pages.md). Such a page runs in a frame of the node's page and
// cannot send requests itself: the page around it makes its calls, with the rights of the user.
//
//     <script src="../../p2p.js"></script>
//     const greeting = await p2p.call("hello.greet", {name: "you"});
(() => {
  "use strict";
  const waiting = new Map();  // id -> {resolve, reject}
  let last = 0;

  function failure(error) {
    return Object.assign(new Error(error.message), error);
  }

  addEventListener("message", ({source, data}) => {
    if (source !== parent || !data || data.p2p !== 1) return;
    const call = waiting.get(data.id);
    waiting.delete(data.id);
    if (call) data.error ? call.reject(failure(data.error)) : call.resolve(data.result);
  });

  // A browser ignores `download` on a link to another origin, as the page's own files are. The node then has to say it.
  addEventListener("click", (event) => {
    const link = event.composedPath?.().find((element) => element.matches?.("a[download]"));
    if (link && link.protocol === location.protocol && link.host === location.host)
      link.search = `download=${encodeURIComponent(link.download)}`;
  }, true);

  window.p2p = Object.freeze({
    call(method, params = {}, {bigint = false} = {}) {
      return new Promise((resolve, reject) => {
        if (parent === window)
          return reject(failure({code: "unavailable", message: "this page only works inside the dashboard; open /ui/ and select the service"}));
        const id = ++last;
        parent.postMessage({p2p: 1, id, method, params, bigint}, location.origin);  // throws when `params` cannot be copied
        waiting.set(id, {resolve, reject});
      });
    },
  });
})();
