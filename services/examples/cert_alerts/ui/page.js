const [output, table, list] = ["output", "table", "ul"].map((name) => document.querySelector(name));
const relative = new Intl.RelativeTimeFormat("en", {numeric: "auto"});
const daysUntil = (seconds) => Math.round((seconds - Date.now() / 1000) / 86400);

// Subjects and paths come from other machines, so they are added as text, never as HTML.
function element(tag, ...children) {
  const made = document.createElement(tag);
  made.append(...children);
  return made;
}

function row({id, expires, subject, path, machine}) {
  const days = daysUntil(expires);
  const cells = [relative.format(days, "day"), subject, machine.node, path, machine.reported.includes(id) ? "yes" : "not yet"];
  return Object.assign(element("tr", ...cells.map((text) => element("td", text))), {className: days <= 7 ? "urgent" : ""});
}

function warnings({node, scanned, errors}) {
  const stale = daysUntil(scanned) < 0 ? [`last scanned ${relative.format(daysUntil(scanned), "day")}`] : [];
  return [...stale, ...errors].map((text) => element("li", `${node}: ${text}`));
}

async function refresh() {
  try {
    const {collector, machines} = await p2p.call("cert_alerts.reports", {});
    const all = machines.flatMap((machine) => machine.certificates.map((each) => ({...each, machine})));
    output.textContent = `Certificates: ${all.length}. Machines scanned: ${machines.length}. Collected on ${collector}.`;
    table.hidden = all.length === 0;
    table.tBodies[0].replaceChildren(...all.sort((a, b) => a.expires - b.expires).map(row));
    list.replaceChildren(...machines.flatMap(warnings));
  } catch (error) {
    output.textContent = `Not up to date: ${error.message}`;
  }
  setTimeout(refresh, 10000);
}
refresh();
