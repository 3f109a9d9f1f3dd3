#!/bin/sh
# What an unprivileged user does with a fresh installation, in the current folder: the demo, the showroom, a disc image,
# a form, a clip, a still and a masked copy. It needs only a POSIX shell and its tools. The caller reads
# `form/*.pdf` and `out/REQ-1.iso`.
#
#   clerk.sh FOLDER_OF_FFMPEG
set -eux
ffmpeg=$1/ffmpeg ffprobe=$1/ffprobe
export LANG=C.UTF-8

strongroom --lang en demo >demo.txt || { cat demo.txt && exit 1; }
grep 'film-1.mp4 is copied out, identical to the original' demo.txt
grep 'The certificate verifies offline' demo.txt
strongroom --lang en dev up --dir showroom --showroom --nodes 3 --scheme 2+1 >showroom.txt 2>&1 || { cat showroom.txt && exit 1; }
strongroom dev down --dir showroom --delete
if grep 'ffmpeg is missing' demo.txt showroom.txt; then exit 1; fi
strongroom --lang en doctor >doctor.txt
if grep -E 'strongroom-tools|PDF needs' doctor.txt; then exit 1; fi

set -- --field purpose_of_proof=占道经营事实 --field transcript=见询问笔录
strongroom dev up --dir cluster --nodes 3 --scheme 2+1 --no-console
export STRONGROOM_CONTEXT="$PWD/cluster/context.toml"
"$ffmpeg" -v error -f lavfi -i color=white:rate=5:duration=6 -c:v libx264 -g 5 -bf 0 -pix_fmt yuv420p film.mp4
strongroom --as recorder activity open A-1 --unit U1 --kind patrol --place 湖滨南路88号 --party 某某商行 \
    --matter 占道经营 --officer 王某:ZF001 --officer 李某:ZF002 --started 2026-03-01T09:00:00
strongroom --as station device dock-check D1 --offset-ms 0 --un-ingested 0
item=$(strongroom --as station --output json ingest film.mp4 --device D1 --unit U1 --activity A-1 \
    --recorded-start 2026-03-01T09:01:00 --recorded-end 2026-03-01T09:01:06 | sed -n 's/.*"item": "\([^"]*\)".*/\1/p')
strongroom --as legal case open C-1 --unit U1 --title 占道经营
strongroom --as legal case bind C-1 --item "$item"
strongroom --as legal request submit --act copy --reason 行政复议 --item "$item"
strongroom --as approver request approve REQ-1 --yes

strongroom --as archivist package make REQ-1 --to out --disc dvd "$@" --field witness=陈某 --field category=行政检查
strongroom --as archivist form fill production-note REQ-1 --to form "$@"
# A page whose only text is Chinese, in a font that is not in the file, must not come out blank.
"${ffmpeg%/*}/pdftoppm" -gray -r 20 -singlefile - >page.pgm <<'PDF'
%PDF-1.4
1 0 obj <</Type/Catalog/Pages 2 0 R>> endobj
2 0 obj <</Type/Pages/Count 1/Kids[3 0 R]>> endobj
3 0 obj <</Type/Page/Parent 2 0 R/MediaBox[0 0 200 100]/Contents 4 0 R/Resources<</Font<</F 5 0 R>>>>>> endobj
4 0 obj <</Length 36>> stream
BT /F 80 Tf 9 20 Td <8BC1636E> Tj ET
endstream endobj
5 0 obj <</Type/Font/Subtype/Type0/BaseFont/STSong-Light/Encoding/UniGB-UCS2-H/DescendantFonts[<</Type/Font
/Subtype/CIDFontType0/BaseFont/STSong-Light/CIDSystemInfo<</Registry(Adobe)/Ordering(GB1)/Supplement 2>>>>]>> endobj
trailer <</Root 1 0 R>>
PDF
test "$(tail -c 1000 page.pgm | tr -d '\377' | wc -c)" -gt 50

derive() { kind=$1 && shift && strongroom --as archivist derive "$kind" out/REQ-1/data/originals/*.mp4 --request REQ-1 "$@"; }
derive clip --start 2 --end 4 --to clip
seconds=$("$ffprobe" -v error -show_entries format=duration -of csv=p=0 clip/*.mp4)
test "${seconds%.*}" = 2
derive stills --at 3 --to still 2>still.txt
test "$("$ffprobe" -v error -show_entries stream=codec_name -of csv=p=0 still/*.png)" = png
if grep 'reported errors' still.txt; then exit 1; fi
derive masked --box '0@0,0,40,100 6@0,0,40,100' --to masked
greys=$("$ffmpeg" -v error -i masked/*.mp4 -frames 1 -vf scale=4:1:flags=area,format=gray -f rawvideo - | od -An -tu1)
echo "$greys" | { read -r left _ _ right && test "$left" -lt 40 && test "$right" -gt 200; }
strongroom dev down --dir cluster
