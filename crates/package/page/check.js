// The check of a package, step for step as in src/check.rs. A list is believed only after its own digest was compared,
// so the file that is named is the one that was changed.

const PROOF = "proofs/package.json", TLOG_PROOF = "proofs/package.tlog-proof", POLICY = "proofs/cluster.tlog-policy";
const TAG_MANIFEST = "tagmanifest-sha256.txt", MANIFEST = "manifest-sha256.txt", CONTENTS = "data/contents.json";
// Places and endings of forms, histories and proofs. A reader would take any other file for an item.
const PAPERS = [/^(核验\.html|B3SUMS|SM3SUMS|[^/]*\.txt)$/, /^data\/(contents|audit\/[^/]*)\.json$/, /^data\/forms\/[^/]*\.(pdf|csv|json)$/,
  /^proofs\/(checkpoint|cluster\.tlog-policy|[^/]*\.(receipt|tlog-proof))$/, /^verify\/[^/]*\.(txt|py)$/];
const playablePath = (item) => `data/playable/${item}.mp4`;
const TEXT_BYTES_MAX = 64 << 20;

// `files` maps paths to blobs. The package holds if the report has no faults.
async function check(files, advance) {
  const report = { faults: [], items: [], stamps: 0, signatures: 0 }, listed = new Map();

  // What `work` answers; or nothing, and a fault of this file.
  async function about(path, work) {
    try {
      need(files.has(path), WRONG.missing);
      return await work(files.get(path));
    } catch (error) {
      const wrong = Array.isArray(error) ? error : WRONG.unreadable;
      if (report.faults.every((fault) => fault.path !== path)) report.faults.push({ path, wrong });
    }
  }
  const read = (path, work) => about(path, async (file) => {
    need(file.size <= TEXT_BYTES_MAX);
    const bytes = await bytesOf(file);
    need([PROOF, TLOG_PROOF].includes(path) || listed.get(path) === hex(await sha256(bytes)), WRONG.changed);
    return work(textOf(bytes));
  });

  const record = report.record = await read(PROOF, packageRecord);
  if (!record) return report;
  report.unknown = [...record.unknown];
  listed.set(TAG_MANIFEST, record.digest);
  for (const manifest of [TAG_MANIFEST, MANIFEST]) {
    await read(manifest, (text) => addLines(listed, text));
    if (report.faults.length) return report;
  }
  await read(TLOG_PROOF, (text) => need(text === record.tlogProof, WRONG.changed));
  for (const path of new Set([...listed.keys(), ...files.keys()])) {
    if ([PROOF, TLOG_PROOF].includes(path)) continue;
    const stamp = /^proofs\/stamps\/([0-9a-f]{16})\.tsr$/.exec(path);
    if (stamp) report.stamps++;
    const signature = /^proofs\/signatures\/([0-9a-f]{16})\.pem$/.exec(path), added = stamp || signature;
    if (signature) report.signatures++;
    await about(path, async (file) => {
      need(added || listed.has(path), WRONG.unlisted);
      const found = await sha256OfFile(file, (bytes) => advance(path, bytes));
      need(found.startsWith(listed.get(path) || added[1]), WRONG.changed);
    });
  }

  // A policy vouches only for those after it: anybody can put one of their own before a chain.
  const policy = await read(POLICY, (text) => {
    const all = [...record.unfollowed, ...record.chain];
    report.policies = all.slice(0, all.map((policy) => policy.text).lastIndexOf(text) + 1).reverse();
    need(report.policies.length, record.earlier.includes(text) ? WRONG.restored : WRONG.disagrees);
    return report.policies[0];
  });
  const checkpoint = report.checkpoint = policy && await read("proofs/checkpoint", (note) => checkpointOf(note, policy));
  const items = checkpoint && await read(CONTENTS, (text) => {
    const contents = JSON.parse(text);
    report.cases = [].concat(contents.cases || []);
    return itemsOf(contents, record);
  });
  if (!items) return report;
  // A witness counts only if it saw the receipts' checkpoint too: that could be of a fork.
  report.witnesses = record.checkpoint.cosigners.filter((by) => !by.isVoter && checkpoint.cosigners.some(({ key }) => key === by.key));
  const shared = new Map();
  const noteUnknown = ({ record, seq }) => report.unknown.push(...unknownIn(cbor(unbase64(record)), seq));
  for (const { item, path, about: said } of items) {
    const seal = await read(`proofs/${item}.receipt`, (text) => sealOf(JSON.parse(text), item, checkpoint));
    if (!seal) continue;
    report.unknown.push(...seal.unknown);
    await about(path, () => {
      const folder = seal.fact("derivedFrom") ? "data/derived/" : "data/originals/";
      need(path.startsWith(folder) && listed.get(path) === hex(seal.fact("sha256")), WRONG.unsealed);
      report.items.push({ path, seal, said: said || {}, file: files.get(path), copy: files.get(playablePath(item)) });
    });
    await read(`data/audit/${item}.json`, async (text) => {
      const { records } = JSON.parse(text), seqs = records.map(({ seq }) => seq);
      need(seqs.includes(seal.seq) && seqs.slice(1).every((seq, before) => seqs[before] < seq), WRONG.disagrees);
      for (const entry of records) need(await included(entry, entry.path, checkpoint) === entry.seq, WRONG.unproved);
      records.filter((entry) => entry.record).forEach(noteUnknown);
      for (const { seq } of records.filter((entry) => entry.shared)) shared.set(`data/audit/record-${seq}.json`, seq);
    });
  }
  for (const [path, seq] of shared) {
    await read(path, async (text) => {
      const whole = JSON.parse(text);
      need(whole.record && await included(whole, whole.path, checkpoint) === seq, WRONG.unproved);
      noteUnknown({ ...whole, seq });
    });
  }
  const sealed = new Set([...items.map(({ path }) => path), ...items.map(({ item }) => playablePath(item))]);
  for (const path of listed.keys()) {
    if (!PAPERS.some((paper) => paper.test(path))) await about(path, () => need(sealed.has(path), WRONG.unsealed));
  }
  return report;
}

async function packageRecord(text) {
  const proof = JSON.parse(text);
  need(proof.format === "strongroom-package/1" && JSON.stringify(proof, ["format", ...EVIDENCE, "voter_changes"], 2) + "\n" === text);
  const record = await proved(proof);
  need(record.act === ACT.package && record.checkpoint.origin.endsWith("/" + hex(record.fact("cluster"))), WRONG.disagrees);
  const earlier = proof.voter_changes.map((change) => change.tlog_policy);
  const { chain, unfollowed, unknown } = await chainOf(proof), digest = hex(record.fact("digest"));
  return { ...record, digest, chain, unfollowed, unknown: [...unknown, ...record.unknown], earlier, tlogProof: proof.tlog_proof };
}

function addLines(listed, text) {
  need(text.endsWith("\n"));
  for (const line of text.split("\n").slice(0, -1)) {
    const [, sum, path] = /^([0-9a-f]{64})  ([^]+)$/.exec(line);
    need(!listed.has(path));
    listed.set(path, sum);
  }
}

function itemsOf(contents, record) {
  need(["request", "bag", "bags"].every((name) => contents[name] === record.fact(name)), WRONG.disagrees);
  need(contents.items.map(({ item }) => item).sort().join() === [...record.items].sort().join(), WRONG.disagrees);
  return contents.items;
}

async function sealOf(receipt, item, checkpoint) {
  const seal = await proved(receipt, checkpoint.policy.text);
  need(seal.act === ACT.seal && seal.items.join() === item && seal.checkpoint.root === checkpoint.root, WRONG.disagrees);
  need(receipt.sha256 === hex(seal.fact("sha256")), WRONG.disagrees);
  return seal;
}
