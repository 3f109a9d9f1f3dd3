#!/usr/bin/env bash
# Opens the console, the wall screen and a package's page in Chromium 80, the oldest browser that they are written for.
#
#   tests/machines/browser.sh BINARY [FOLDER FOR SCREENSHOTS]
#
# That Chromium is the one in Qt 5.15.0, whose wheels are for x86-64. They are installed once, below ~/.cache/strongroom.
set -euo pipefail

wheels=(PyQt5==5.15.0 PyQtWebEngine==5.15.0 PyQt5-sip==12.20.2)
folder=$HOME/.cache/strongroom/chromium-80-$(cksum <<<"${wheels[*]}" | cut -d' ' -f1)
if [ ! -e "$folder/complete" ]; then
    python3 -m venv --clear "$folder"
    "$folder/bin/pip" install --quiet --disable-pip-version-check --only-binary :all: "${wheels[@]}"
    touch "$folder/complete"
fi

export QT_QPA_PLATFORM=offscreen QT_QUICK_BACKEND=software
# Its sandbox does not know the system calls of a newer glibc. It opens only the test's own pages.
export QTWEBENGINE_CHROMIUM_FLAGS='--no-sandbox --disable-gpu --autoplay-policy=no-user-gesture-required'
exec "$folder/bin/python" "$(dirname "${BASH_SOURCE[0]}")/browser.py" "$@"
