# Builds k0s from its Go module, in the working directory. Arguments: the module's version, the release that k0s calls
# itself, and the directory for the binary. The binaries that k0s starts are not embedded: it uses its host's.
set -eu
version=$1 release=$2 out=$3
command -v go >/dev/null || { echo 'Go is not on this machine' >&2; exit 1; }
# Modules say which Go they need: an older one says so and fetches no other.
export GOTOOLCHAIN=local CGO_ENABLED=0
# The binary is stripped, so the compiler need not write debug information. It is faster with more memory.
export GOFLAGS=-gcflags=all=-dwarf=false GOGC=400 GOMEMLIMIT=3GiB
# A copy that can be written to: it gets Kubernetes' modules of the release that it calls itself.
cp -r "$(go mod download -json "github.com/k0sproject/k0s@$version" | sed -n 's/.*"Dir": "\(.*\)".*/\1/p')" k0s
chmod -R u+w k0s
cd k0s
kubernetes=${release%+*}
minor=${kubernetes#v1.}
sed -i "s/\(k8s.io.* v[01]\)\.${minor%.*}\.[0-9]*/\1.$minor/" go.mod
# It saves SQLite's databases, too. Nothing else needs a compiler of C.
sed -i '/rqlite/d' pkg/backup/sqlitedb_unix.go
cat >pkg/backup/without_sqlite.go <<'END'
package backup

import "errors"

type withoutSQLite struct{}

var db withoutSQLite

func (withoutSQLite) Open(string) (withoutSQLite, error) { return db, errors.New("built without SQLite") }
func (withoutSQLite) Backup(string) error                { return nil }
END
settings="-s -w -X github.com/k0sproject/k0s/pkg/build.Version=$release"
settings="$settings -X k8s.io/component-base/version.gitVersion=$kubernetes"
mkdir -p "$out"
go build -mod=mod -trimpath -buildvcs=false -tags 'osusergo noembedbins' -ldflags "$settings" -o "$out/k0s" .
