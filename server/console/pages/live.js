'use strict';
(() => {
  const button = document.getElementById('pause'), stale = document.getElementById('stale');
  const version = document.documentElement.dataset.version;
  const leases = new Map(); // by the element with the text, when the lease ends, on the clock of performance.now
  const address = location.origin + location.pathname + location.search;
  const silenceMost = 10000; // in milliseconds: the node sends something every few seconds
  let updates = null, paused = false, last = new Date(), answered = false, again = 0, silence = 0;

  // patch makes one tree like another and leaves alone what is alike: focus, selection
  // and places of scrolling stay.
  function patch(old, fresh) {
    if (old.isEqualNode(fresh)) return;
    if (old.nodeName !== fresh.nodeName) return old.replaceWith(fresh);
    if (old.nodeType !== Node.ELEMENT_NODE) return void (old.nodeValue = fresh.nodeValue);
    for (const {name} of [...old.attributes]) if (!fresh.hasAttribute(name)) old.removeAttribute(name);
    for (const {name, value} of fresh.attributes) if (old.getAttribute(name) !== value) old.setAttribute(name, value);
    const before = [...old.childNodes], after = [...fresh.childNodes];
    after.forEach((node, i) => before[i] ? patch(before[i], node) : old.append(node));
    before.slice(after.length).forEach(node => node.remove());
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
  function start(part, written = performance.now()) {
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

  function show(event) {
    const update = JSON.parse(event.data);
    if (update.version !== version) return location.reload(); // another page belongs to another version
    for (const [id, html] of Object.entries(update.parts ?? {})) {
      const part = document.getElementById(id), fresh = new DOMParser().parseFromString(html, 'text/html').body.firstElementChild;
      if (!part || !fresh) continue;
      patch(part, fresh);
      start(part);
    }
    last = new Date();
    answered = true;
    stale.hidden = true;
    listen();
  }

  // listen waits for the next update. A node or a network that hangs closes no connection.
  function listen() {
    clearTimeout(silence);
    silence = setTimeout(() => { tellSilence(); connect(); }, silenceMost);
  }
  function tellSilence() {
    stale.textContent = 'No answer from this node since ' + last.toLocaleTimeString() + '. This page is out of date.';
    stale.hidden = false;
  }

  function connect() {
    clearTimeout(again);
    clearTimeout(silence);
    updates?.close();
    updates = null;
    answered = false;
    if (paused || document.hidden) return;
    updates = new EventSource(address);
    updates.onmessage = show;
    listen();
    updates.onerror = () => {
      // Where many pages are open, one gets a single update each time that it asks.
      if (!answered) tellSilence();
      answered = false;
      // The browser asks again by itself, unless the answer was a refusal.
      if (updates.readyState === EventSource.CLOSED) again = setTimeout(connect, 5000);
    };
  }

  button.hidden = false;
  button.addEventListener('click', () => {
    paused = !paused;
    button.textContent = paused ? 'Resume' : 'Pause';
    connect();
  });
  document.addEventListener('visibilitychange', connect);
  start(document.body, performance.getEntriesByType('navigation')[0].responseStart);
  setInterval(countDown, 100);
  connect();
})();
