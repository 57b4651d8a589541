// A name that is older than the gateway's check, or comes from a file or a header, may hold a character such as U+202E,
// which shows the text behind it in another order. Every text on the screen gets a visible mark in its place.
import { options } from "preact";

const CONTROLS = /[\u202a-\u202e\u2066-\u2069]/g;
const next = options.vnode?.bind(options);

options.vnode = (vnode) => {
  const node = vnode as { props: unknown }; // a text's props are the text
  if (typeof node.props === "string") node.props = node.props.replace(CONTROLS, "\ufffd");
  next?.(vnode);
};
