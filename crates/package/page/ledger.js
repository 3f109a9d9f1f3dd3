// Policies, checkpoints and records, as docs/formats.md has them. Each has one spelling, and no other is taken.

const ACT = { seal: 4, voters: 185, restore: 247, keys: 273, package: 341, witnesses: 400 };
const FACT = { size: 1, sha256: 3, device: 4, unit: 5, name: 6, request: 13, bags: 25, digest: 29, cluster: 30, trial: 31,
  finding: 33, start: 7, sealedAt: 35, policy: 38, form: 39, receiver: 91, mediaType: 214, bag: 340, derivedFrom: 360, method: 361 };
// The highest numbers that this page's release knows. Later releases number on from there.
const NEWEST = { act: 526, fact: 514 };
const RECORD_FIELDS = 7, STAMP_FIELDS = 3;
const EVIDENCE = ["record", "salt", "leaf", "tlog_proof", "tlog_policy"];

// What can be wrong with a file, in Chinese and English.
const WRONG = {
  missing: ["文件缺失", "is missing"],
  changed: ["内容与登记的不一致：已被改动或损坏", "is not as it was recorded: changed or damaged"],
  unlisted: ["不属于本材料包，未经任何证明（Thumbs.db 等是系统自动生成的，可移走后重试）",
    "does not belong to the package (if the system made it, like Thumbs.db, move it away and try again)"],
  unreadable: ["无法读取或格式不符：已被改动或损坏", "cannot be read: changed or damaged"],
  signature: ["签名无效或数量不足", "has a signature that is not valid, or too few"],
  unproved: ["其中的记录不在存证日志中", "holds a record that is not in the ledger"],
  disagrees: ["与存证日志的记录不符", "does not agree with the ledger's record"],
  restored: ["制作期间集群曾从备份恢复，本页面无法核验：请改用 strongroom verify",
    "is from before the cluster was restored, which this page cannot follow: use strongroom verify"],
  unsealed: ["不是入库时封存的那份资料", "is not what was sealed"],
};

function need(holds, wrong = WRONG.unreadable) {
  if (!holds) throw wrong;
}

// Proves a record under its policy.
async function proved(evidence, policyText = evidence.tlog_policy) {
  const form = /^c2sp\.org\/tlog-proof@v1\nextra (.+)\nindex (\d+)\n((?:.+\n)*)\n([^]+)$/;
  const [, extra, index, path, note] = form.exec(evidence.tlog_proof);
  const checkpoint = await checkpointOf(note, await policyOf(policyText));
  const seq = await included(evidence, path.split("\n").slice(0, -1), checkpoint);
  need(extra === evidence.leaf && index === String(seq), WRONG.unproved);
  const fields = cbor(unbase64(evidence.record)), [time, [by], act, refused, , items, facts] = fields;
  need(refused === null, WRONG.disagrees);
  const fact = (name) => facts.has(FACT[name]) ? facts.get(FACT[name])[1][0] : undefined;
  return { seq, time, by, act, items: items.map(hex), fact, checkpoint, note, unknown: unknownIn(fields, seq) };
}

// The parts of a record that a later release has added, as `custody::Reading` finds them.
function unknownIn(fields, seq) {
  const [, stamp, act, , , , facts] = fields;
  const more = fields.map((_, index) => index).filter((index) => index >= RECORD_FIELDS || index === 1 && stamp.length > STAMP_FIELDS);
  const of = (part, numbers) => numbers.map((number) => ({ part, number, seq }));
  return [...of("act", act > NEWEST.act ? [act] : []), ...of("fact", [...facts.keys()].filter((number) => number > NEWEST.fact)), ...of("field", more)];
}

// The policies that lead to that of `proof`, oldest first. Each change is cosigned by the voters before it. Where a
// cluster began anew it is signed by two people instead; only `strongroom verify` checks these, so the chain begins there.
// It also begins after a change by an unknown act. The policies before that one are `unfollowed`.
async function chainOf(proof) {
  const steps = [...proof.voter_changes, proof];
  const unknown = [];
  let chain = [await policyOf(steps[0].tlog_policy)], unfollowed = [], last = -1;
  for (const [index, step] of proof.voter_changes.entries()) {
    const next = await policyOf(steps[index + 1].tlog_policy);
    const isRestore = cbor(unbase64(step.record))[2] === ACT.restore;
    const change = await proved(step, isRestore ? next.text : step.tlog_policy);
    const isUnknown = change.act > NEWEST.act;
    need(isRestore || isUnknown || [ACT.voters, ACT.keys, ACT.witnesses].includes(change.act), WRONG.disagrees);
    need(hex(change.fact("policy")) === next.fingerprint, WRONG.disagrees);
    need(change.seq > last && next.log.name === chain[0].log.name, WRONG.disagrees);
    unknown.push(...change.unknown);
    unfollowed = isRestore ? [] : isUnknown ? [...unfollowed, ...chain] : unfollowed;
    [chain, last] = [isRestore || isUnknown ? [next] : [...chain, next], change.seq];
  }
  return { chain, unfollowed, unknown };
}

// From a record, if it is shown, to its leaf, and from there to the root (RFC 9162, 2.1.3.2). Answers its position.
async function included({ record, salt, leaf }, path, { size, root }) {
  const [seq, , commitment] = cbor(unbase64(leaf));
  if (record) {
    const bytes = unbase64(record);
    const found = await sha256(utf8("strongroom record v1"), unbase64(salt, 32), u64(bytes.length), bytes);
    need(hex(found) === hex(commitment), WRONG.unproved);
  }
  const siblings = path.map((hash) => unbase64(hash, 32));
  let hash = await sha256([0], unbase64(leaf));
  for (let at = BigInt(seq), end = BigInt(size) - 1n; end > 0n; at >>= 1n, end >>= 1n) {
    if (at & 1n) hash = await sha256([1], siblings.shift(), hash);
    else if (at < end) hash = await sha256([1], hash, siblings.shift());
  }
  need(seq < size && !siblings.length && hex(hash) === root, WRONG.unproved);
  return seq;
}

// All receipts of a package have the same checkpoint, and signatures are slow.
const verifiedCheckpoints = new Map();

async function checkpointOf(note, policy) {
  if (verifiedCheckpoints.has(policy.fingerprint + note)) return verifiedCheckpoints.get(policy.fingerprint + note);
  const [, text, origin, size, root, lines] = /^((.+)\n(\d+)\n(.+)\n)\n((?:.+\n)+)$/.exec(note);
  const cosigners = [];
  for (const [index, line] of lines.split("\n").slice(0, -1).entries()) {
    const [, name, encoded] = /^— (\S+) (\S+)$/.exec(line), bytes = unbase64(encoded, index ? 76 : 68);
    const key = (index ? policy.cosigners : [policy.log]).find((key) => key.name === name);
    need(key && key.id === hex(bytes.slice(0, 4)) && cosigners.every((other) => other.name < name), WRONG.signature);
    const time = BigInt("0x" + hex(bytes.slice(4, 12)));
    const message = index ? `cosignature/v1\ntime ${time}\n${text}` : text;
    need(await ed25519Holds(key.key, utf8(message), bytes.slice(-64)), WRONG.signature);
    if (index) cosigners.push({ name, key: key.text, time: Number(time) * 1000, isVoter: policy.voters.includes(key) });
  }
  const voters = cosigners.filter((cosigner) => cosigner.isVoter).length;
  need(origin === policy.log.name && voters > policy.voters.length / 2, WRONG.signature);
  need(cosigners.length - voters >= policy.witnessesNeeded, WRONG.signature);
  const checkpoint = { origin, size: Number(size), root: hex(unbase64(root, 32)), cosigners, policy };
  verifiedCheckpoints.set(policy.fingerprint + note, checkpoint);
  return checkpoint;
}

async function policyOf(text) {
  const lines = (start) => text.split("\n").filter((line) => line.startsWith(start)).map((line) => line.split(" "));
  const log = await keyOf(lines("log ")[0][1], 1);
  const cosigners = await Promise.all(lines("witness ").map((words) => keyOf(words[2], 4)));
  const voters = cosigners.filter((key) => lines("group voters ")[0].includes(key.name));
  const outside = cosigners.filter((key) => !voters.includes(key));
  const rule = ["any", "all"].find((rule) => lines(`group witnesses ${rule} `).length);
  const names = (keys) => keys.map((key) => key.name).join(" ");
  const written = [
    `log ${log.text}`,
    ...[...voters, ...outside].map((key) => `witness ${key.name} ${key.text}`),
    `group voters ${(voters.length >> 1) + 1} ${names(voters)}`,
    rule ? `group witnesses ${rule} ${names(outside)}\ngroup everyone all voters witnesses\nquorum everyone\n` : "quorum voters\n",
  ];
  need(written.join("\n") === text && new Set(cosigners.map((key) => hex(key.key))).size === cosigners.length);
  const witnessesNeeded = { any: 1, all: outside.length }[rule] || 0;
  return { text, log, cosigners, voters, witnessesNeeded, fingerprint: hex(await sha256(utf8(text))) };
}

async function keyOf(text, kind) {
  const [, name, id, encoded] = /^([!-*,-~]+)\+(\w{8})\+(.+)$/.exec(text), bytes = unbase64(encoded, 33);
  need(bytes[0] === kind && hex(await sha256(utf8(name + "\n"), bytes)).startsWith(id));
  return { text, name, id, key: bytes.slice(1) };
}

function unbase64(text, length) {
  const binary = atob(text);
  need(btoa(binary) === text && (!length || binary.length === length));
  return Uint8Array.from(binary, (letter) => letter.charCodeAt(0));
}

// As much of CBOR (RFC 8949) as records use.
function cbor(bytes) {
  let at = 0;
  const take = (count) => (need(count <= bytes.length - at), bytes.slice(at, at += count));
  const many = (count, one) => (need(count <= bytes.length - at), Array.from({ length: count }, one));
  function next() {
    const [head] = take(1), small = head & 31;
    need(small < 28);
    const n = small < 24 ? small : parseInt(hex(take(1 << small - 24)), 16);
    switch (head >> 5) {
      case 0: return n;
      case 1: return -1 - n;
      case 2: return take(n);
      case 3: return textOf(take(n));
      case 4: return many(n, next);
      case 5: return new Map(many(n, () => [next(), next()]));
      default: need(head >= 0xf4 && head <= 0xf6); return [false, true, null][head - 0xf4];
    }
  }
  return next();
}
