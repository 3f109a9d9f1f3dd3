// SHA-256 (FIPS 180-4) of a file, slice by slice: the browser's own needs all bytes in memory at once.

const SLICE_BYTES = 2 << 20;
const primes = [];
for (let number = 2; primes.length < 64; number++) if (primes.every(prime => number % prime)) primes.push(number);
const fraction = root => (root % 1) * 2 ** 32;
const K = Int32Array.from(primes, prime => fraction(Math.cbrt(prime)));
const turn = (word, bits) => word >>> bits | word << 32 - bits;

const compress = (state, blocks) => {
  const w = new Int32Array(64);
  for (let at = 0; at < blocks.byteLength; at += 64) {
    for (let i = 0; i < 16; i++) w[i] = blocks.getInt32(at + 4 * i);
    for (let i = 16; i < 64; i++) {
      const x = w[i - 15], y = w[i - 2];
      w[i] = w[i - 16] + (turn(x, 7) ^ turn(x, 18) ^ x >>> 3) + w[i - 7] + (turn(y, 17) ^ turn(y, 19) ^ y >>> 10);
    }
    let a = state[0], b = state[1], c = state[2], d = state[3], e = state[4], f = state[5], g = state[6], h = state[7];
    for (let i = 0; i < 64; i++) {
      const first = h + (turn(e, 6) ^ turn(e, 11) ^ turn(e, 25)) + (e & f ^ ~e & g) + K[i] + w[i] | 0;
      const second = (turn(a, 2) ^ turn(a, 13) ^ turn(a, 22)) + (a & b ^ a & c ^ b & c) | 0;
      h = g; g = f; f = e; e = d + first | 0; d = c; c = b; b = a; a = first + second | 0;
    }
    state[0] += a; state[1] += b; state[2] += c; state[3] += d; state[4] += e; state[5] += f; state[6] += g; state[7] += h;
  }
};

// Answers hexadecimal digits; `progress` is told how many bytes were read.
export const sha256 = async (file, progress) => {
  const state = Int32Array.from(primes.slice(0, 8), prime => fraction(Math.sqrt(prime)));
  const padding = new DataView(new ArrayBuffer(72 - (file.size + 8) % 64));
  padding.setUint8(0, 0x80);
  padding.setBigUint64(padding.byteLength - 8, BigInt(file.size) * 8n);
  const padded = new Blob([file, padding]);
  for (let at = 0; at < padded.size; at += SLICE_BYTES) {
    progress(at);
    compress(state, new DataView(await padded.slice(at, at + SLICE_BYTES).arrayBuffer()));
  }
  return Array.from(state, word => (word >>> 0).toString(16).padStart(8, "0")).join("");
};
