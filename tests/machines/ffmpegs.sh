#!/usr/bin/env bash
# Runs the tests of films, with every layout, while the product has another version of ffmpeg.
#
#   tests/machines/ffmpegs.sh VERSION...
set -euo pipefail
cd "$(dirname "$0")/../.."

for version; do
    folder=$(scripts/tools.sh ffmpeg "$version")
    # conda-forge builds without zimg, which HDR needs. These layouts must be refused with the remedy.
    refused=IMG_0006
    if [[ $version == 4.* ]]; then refused+=" ts-alaw ts-mulaw"; fi
    tests='test(/^ffmpeg::tests::/) and not test(red_stays_red)'
    # Version 4.2 misreads the sound of these tests' FLV, so the check of the copy's length refuses the copy.
    if [[ $version == 4.2 ]]; then tests+=' and not test(a_mute_reaches_into_a_long_frame) and not test(resumes_in_another_format)'; fi
    # It also queues too few packets of sound to wait for a late picture, and fails.
    if [[ $version == 4.2 ]]; then tests+=' and not test(first_key_frame_comes_late)'; fi
    echo "ffmpeg $version refuses: $refused" >&2
    STRONGROOM_PROGRAMS=$folder/bin ALL_LAYOUTS=1 REFUSED_LAYOUTS=$refused NEXTEST_PROFILE=soak \
        make --no-print-directory only TESTS="$tests"
done
