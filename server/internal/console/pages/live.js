'use strict';
(() => {
  const [button, stale, pointed] = ['pause', 'stale', 'pointed'].map(id => document.getElementById(id));
  // A page without updates, such as a confirmation, is out of date when the browser restores it from its history.
  if (!button) return addEventListener('pageshow', event => event.persisted && location.reload());
  const version = document.documentElement.dataset.version;
  const leases = new Map(); // by the element with the text, when the lease ends, on the clock of performance.now
  const pending = new Map(); // by id, the parts that are not shown yet, and when they arrived
  const address = location.origin + location.pathname + location.search;
  const silenceMost = 10000, retryPause = 2000; // in milliseconds: the node sends something every few seconds
  let updates = null, paused = false, last = new Date(), again = 0, silence = 0;

  // identity is equal for nodes that may become one another. A link and its row keep their target, but for the link to the next page.
  function identity(node) {
    const link = node.nodeName === 'TR' ? node.querySelector('a') : node;
    return node.nodeName + (link?.rel ? '' : link?.getAttribute?.('href') ?? '');
  }

  // patch makes one tree like another and leaves alone what is alike: focus, selection and places of scrolling stay.
  function patch(old, fresh) {
    if (old.isEqualNode(fresh)) return;
    if (old.nodeType !== Node.ELEMENT_NODE) return void (old.nodeValue = fresh.nodeValue);
    for (const {name} of [...old.attributes]) if (!fresh.hasAttribute(name)) old.removeAttribute(name);
    for (const {name, value} of fresh.attributes) if (old.getAttribute(name) !== value) old.setAttribute(name, value);
    const unused = Map.groupBy(old.childNodes, identity);
    const children = [...fresh.childNodes].map(node => {
      const kept = unused.get(identity(node))?.shift();
      if (kept) patch(kept, node);
      return kept ?? node;
    });
    for (const nodes of unused.values()) nodes.forEach(node => node.remove());
    children.forEach((node, i) => old.childNodes[i] === node || old.insertBefore(node, old.childNodes[i] ?? null));
  }

  function seconds(ms) {
    const s = Math.floor(ms / 1000), two = n => String(n).padStart(2, '0');
    if (s < 10) return (ms / 1000).toFixed(1) + ' s';
    if (s < 60) return s + ' s';
    if (s < 3600) return Math.floor(s / 60) + ' min ' + two(s % 60) + ' s';
    if (s < 86400) return Math.floor(s / 3600) + ' h ' + two(Math.floor(s / 60) % 60) + ' min';
    return Math.floor(s / 86400).toLocaleString('en') + ' d ' + Math.floor(s / 3600) % 24 + ' h';
  }

  // start takes the leases of a part that was written at a time, and countDown shows what they have left.
  function start(part, written) {
    for (const [text] of leases) if (!text.isConnected || part.contains(text)) leases.delete(text);
    for (const text of part.querySelectorAll('[data-left]')) leases.set(text, written + Number(text.dataset.left));
  }
  function countDown() {
    for (const [text, end] of leases) {
      const left = Math.max(0, end - performance.now()), shown = seconds(left), bar = text.nextElementSibling;
      if (text.textContent !== shown) text.textContent = shown;
      bar.value = Math.min(left, bar.max);
    }
  }

  // render shows the pending parts. It waits while the pointer is on a link of a table, where another lock could take its place.
  function render() {
    pointed.hidden = !pending.size || !document.querySelector('tbody a:hover');
    if (!pointed.hidden) return;
    const focused = document.activeElement;
    for (const [id, {html, arrived}] of pending) {
      const part = document.getElementById(id), fresh = new DOMParser().parseFromString(html, 'text/html').body.firstElementChild;
      if (!part || !fresh) continue;
      patch(part, fresh);
      start(part, arrived);
    }
    pending.clear();
    if (focused !== document.activeElement) focused?.focus({preventScroll: true}); // a row that moves loses the focus
    countDown();
  }

  function receive(update) {
    if (update.version !== version) return location.reload(); // another page belongs to another version
    for (const [id, html] of Object.entries(update.parts ?? {})) pending.set(id, {html, arrived: performance.now()});
    last = new Date();
    stale.hidden = true;
    listen();
    render();
  }

  // listen waits for the next update. A node or a network that hangs closes no connection.
  function listen() {
    clearTimeout(silence);
    silence = setTimeout(() => { tellStale(); connect(); }, silenceMost);
  }
  function tellStale(why = 'No answer from this node since ' + last.toLocaleTimeString() + '.') {
    leases.clear(); // they may have been renewed
    stale.textContent = why + ' This page is out of date.';
    stale.hidden = false;
  }

  // read receives updates until the node ends the stream. EventSource would hide the status of a refusal.
  async function read(signal) {
    let status = 0, answered = false;
    try {
      const response = await fetch(address, {headers: {Accept: 'text/event-stream'}, signal});
      const reader = response.body.pipeThrough(new TextDecoderStream()).getReader();
      status = response.status;
      for (let rest = '', chunk; response.ok && !(chunk = await reader.read()).done;) {
        const events = (rest + chunk.value).split('\n\n');
        rest = events.pop();
        events.forEach(event => receive(JSON.parse(event.slice('data: '.length))));
        answered ||= events.length > 0;
      }
    } catch { /* the connection has failed, or was closed by connect */ }
    if (signal.aborted) return;
    clearTimeout(silence);
    // Each further try would be a failed login in the audit log.
    if (status === 401) return tellStale('Your login is no longer accepted. Reload to log in again.');
    if (status === 403 || status === 404) return tellStale('This node refuses updates. Reload to see why.');
    if (!answered) tellStale(); // where many pages are open, one gets a single update each time that it asks
    again = setTimeout(connect, retryPause);
  }

  function connect() {
    clearTimeout(again);
    clearTimeout(silence);
    updates?.abort();
    if (paused || document.hidden) return leases.clear();
    updates = new AbortController();
    listen();
    read(updates.signal);
  }

  button.hidden = false;
  button.addEventListener('click', () => {
    paused = !paused;
    button.textContent = paused ? 'Resume' : 'Pause';
    connect();
  });
  document.addEventListener('visibilitychange', connect);
  start(document.body, performance.getEntriesByType('navigation')[0].responseStart);
  setInterval(render, 100);
  connect();
})();
