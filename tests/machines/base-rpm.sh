#!/bin/sh
# Writes two packages without files into a folder. base.rpm tells rpm of what an old system has installed, by the names that
# such a system's packages have for it. strongroom.rpm stands for an earlier version.
set -eu
cat >"$1/base.spec" <<SPEC
Name: base
Version: 1
Release: 1
Summary: an old system
License: none
BuildArch: noarch
Provides: /bin/sh, /usr/sbin/useradd, libc.so.6(GLIBC_2.28)(64bit), libgcc_s.so.1()(64bit)
%description
%files
%package -n strongroom
Version: 0.1.0
Summary: an earlier version
%description -n strongroom
%files -n strongroom
SPEC
rpmbuild --quiet -bb --define "_topdir $1/base" --define "_rpmdir $1" --define '_build_name_fmt %%{NAME}.rpm' "$1/base.spec"
