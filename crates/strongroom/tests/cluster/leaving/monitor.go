// Follows a ledger over HTTP with the Go project's own verifier of transparency logs.
//
// Usage: monitor URL POLICY OLDER_CHECKPOINT. It verifies the newest witnessed checkpoint, every entry, a proof, and that the
// ledger begins with the older checkpoint. It prints the size and the signers.
package main

import (
	"crypto/ed25519"
	"encoding/base64"
	"encoding/binary"
	"fmt"
	"io"
	"log"
	"net/http"
	"os"
	"strconv"
	"strings"

	"golang.org/x/mod/sumdb/note"
	"golang.org/x/mod/sumdb/tlog"
)

func main() {
	var keys []note.Verifier
	for _, line := range strings.Split(string(must(os.ReadFile(os.Args[2]))), "\n") {
		switch words := strings.Split(line, " "); words[0] {
		case "log":
			keys = append(keys, must(note.NewVerifier(words[1])))
		case "witness":
			keys = append(keys, cosigner(strings.SplitN(words[2], "+", 3)))
		}
	}
	open := func(text []byte) (tlog.Tree, []note.Signature) {
		opened := must(note.Open(text, note.VerifierList(keys...)))
		if len(opened.UnverifiedSigs) > 0 {
			log.Fatal("unknown signers: ", opened.UnverifiedSigs)
		}
		lines := strings.Split(opened.Text, "\n")
		return tlog.Tree{N: must(strconv.ParseInt(lines[1], 10, 64)), Hash: must(tlog.ParseHash(lines[2]))}, opened.Sigs
	}
	_, signers := open(get("witnessed"))
	older, _ := open(must(os.ReadFile(os.Args[3])))
	tree, _ := open(get("checkpoint"))
	hashes := tlog.TileHashReader(tree, tiles{})
	check(tlog.CheckTree(must(tlog.ProveTree(tree.N, older.N, hashes)), tree.N, tree.Hash, older.N, older.Hash))
	served := string(get(fmt.Sprintf("consistency/%d/%d", older.N, tree.N)))
	check(tlog.CheckTree(hashLines(served), tree.N, tree.Hash, older.N, older.Hash))

	var leaves []tlog.Hash
	for _, tile := range tlog.NewTiles(8, 0, tree.N) {
		if tile.L > 0 || (tile.W < 256 && tile.N*256+int64(tile.W) < tree.N) {
			continue
		}
		for bundle := get(strings.Replace(tile.Path(), "tile/8/0/", "tile/entries/", 1)); len(bundle) > 0; {
			end, index := 2+binary.BigEndian.Uint16(bundle), int64(len(leaves))
			if end > 2+53 {
				log.Fatal("an entry holds more than a position, a time and a commitment")
			}
			leaves, bundle = append(leaves, tlog.RecordHash(bundle[2:end])), bundle[end:]
			check(tlog.CheckRecord(must(tlog.ProveRecord(tree.N, index, hashes)), tree.N, tree.Hash, index, leaves[index]))
		}
	}
	proof, checkpoint, _ := strings.Cut(string(get("proof/7")), "\n\n")
	under, _ := open([]byte(checkpoint))
	check(tlog.CheckRecord(hashLines(proof), under.N, under.Hash, 7, leaves[7]))
	fmt.Println(len(leaves))
	for _, signer := range signers {
		fmt.Println(signer.Name)
	}
}

// A key of C2SP tlog-cosignature: name, id and key. The note package knows plain Ed25519 only.
type cosigner []string

func (key cosigner) Name() string    { return key[0] }
func (key cosigner) KeyHash() uint32 { return uint32(must(strconv.ParseUint(key[1], 16, 32))) }
func (key cosigner) Verify(text, signature []byte) bool {
	message := fmt.Sprintf("cosignature/v1\ntime %d\n%s", binary.BigEndian.Uint64(signature), text)
	return ed25519.Verify(must(base64.StdEncoding.DecodeString(key[2]))[1:], []byte(message), signature[8:])
}

// Tiles that were fetched. C2SP's paths are Go's without the height.
type tiles map[tlog.Tile][]byte

func (tiles) Height() int                     { return 8 }
func (tiles) SaveTiles([]tlog.Tile, [][]byte) {}
func (known tiles) ReadTiles(wanted []tlog.Tile) (data [][]byte, _ error) {
	for _, tile := range wanted {
		if known[tile] == nil {
			known[tile] = get(strings.Replace(tile.Path(), "tile/8/", "tile/", 1))
		}
		data = append(data, known[tile])
	}
	return data, nil
}

// Both kinds of proof have three lines before their hashes.
func hashLines(proof string) (hashes []tlog.Hash) {
	for _, line := range strings.Split(strings.TrimSpace(proof), "\n")[3:] {
		hashes = append(hashes, must(tlog.ParseHash(line)))
	}
	return hashes
}

func get(path string) []byte {
	response := must(http.Get(os.Args[1] + "/" + path))
	defer response.Body.Close()
	if response.StatusCode != 200 {
		log.Fatal(path, ": ", response.Status)
	}
	return must(io.ReadAll(response.Body))
}

func must[T any](value T, err error) T {
	check(err)
	return value
}

func check(err error) {
	if err != nil {
		log.Fatal(err)
	}
}
