/** Runs in the page, and lists what is clipped, too small for a finger, or raw where a sentence belongs. */
export function findFlaws() {
  const flaws = new Set();
  const root = document.querySelector('dialog') ?? document.body;
  const report = (what, node) => flaws.add(`${what}: ${(node.textContent.trim() || node.outerHTML).slice(0, 70)}`);
  // A terminal keeps its columns. The others are for keyboards and screen readers only.
  const isShown = (element) => element.checkVisibility({ visibilityProperty: true }) && !element.closest('.screen, .skip, .unseen, .stacked thead, .stacked .blank');

  /** Having to scroll sideways counts as clipped; having to scroll down does not. */
  function isClipped(box, parent) {
    if (box.width === 0) return false;
    if (box.left < -1 || box.right > document.documentElement.clientWidth + 1) return true;
    for (let element = parent; element; element = element.parentElement) {
      const { overflowX, overflowY } = getComputedStyle(element);
      if (overflowX === 'visible' && !element.matches('td, button, section, .card')) continue;
      const frame = element.getBoundingClientRect();
      if (box.left < frame.left - 1 || box.right > frame.right + 1) return true;
      if (overflowY === 'hidden' && box.bottom > frame.bottom + 1) return true;
    }
    return false;
  }

  const raw = {
    'raw backtick': /`/,
    'raw fact key': /\b(os|disks|units|reboot|updates|memory|cpu)\.[a-z/]|\bboot_time\b/,
    'raw pattern': /\][+*{]|\\[dw]|=\*|\* \* \*/,
    'flag instead of words': /(^|\s)--(node|label|where|tag|role) /,
    'missing value': /\{\w+\}|\bundefined\b|\bNaN\b|\[object /,
  };
  const texts = document.createTreeWalker(root, NodeFilter.SHOW_TEXT);
  const range = document.createRange();
  while (texts.nextNode()) {
    const text = texts.currentNode;
    if (!text.data.trim() || !isShown(text.parentElement)) continue;
    range.selectNode(text);
    // A space at the end of a line may hang over the edge, so look again word by word.
    const isWordClipped = ({ 0: word, index }) => {
      range.setStart(text, index);
      range.setEnd(text, index + word.length);
      return isClipped(range.getBoundingClientRect(), text.parentElement);
    };
    if (isClipped(range.getBoundingClientRect(), text.parentElement) && [...text.data.matchAll(/\S+/g)].some(isWordClipped)) report('clipped', text);
    if (text.parentElement.closest('code:not(label *), pre, .log')) continue;
    for (const [what, pattern] of Object.entries(raw)) if (pattern.test(text.data)) report(what, text);
  }

  const controls = root.querySelectorAll('button, .button, input, select, textarea, summary, canvas, nav a, .tabs a, td:first-child > a');
  for (const control of [...controls].filter(isShown)) {
    const box = ((control.type === 'checkbox' && control.closest('label')) || control).getBoundingClientRect();
    if (isClipped(box, control.parentElement)) report('clipped', control);
    if (innerWidth < 500 && Math.min(box.width, box.height) < 43.5) report('too small for a finger', control);
    if (control.matches('button:enabled') && /^(Remove|Revoke|Forget|Disable|Stop|Drain|Reboot \d)/.test(control.textContent)) {
      const { color, backgroundColor } = getComputedStyle(control);
      const isRed = [color, backgroundColor].map((one) => one.match(/\d+/g)).some(([red, green]) => red > 2 * green);
      if (!isRed) report('destructive, but not red', control);
    }
  }
  return [...flaws];
}
