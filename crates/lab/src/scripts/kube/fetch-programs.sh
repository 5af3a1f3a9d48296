# Gets Kubernetes' binaries from conda-forge, and adds pause and crictl, which it lacks. Works in the working directory.
# Arguments: the release, the file of crictl, and the directory for the binaries.
set -eu
release=$1 crictl=$2 out=$3
micromamba create --quiet --yes --no-deps --prefix "$PWD/conda" --override-channels --channel conda-forge \
    "kubernetes-client=$release" "kubernetes-node=$release" "kubernetes-server=$release" </dev/null
for program in kubeadm kubectl kubelet kube-apiserver kube-controller-manager kube-scheduler; do
    install "conda/bin/$program" "$out/"
done
install "$crictl" "$out/"

# kubeadm's check before an upgrade runs `pause -v` in a Job.
gcc -O2 -s -static -o "$out/pause" -x c - <<'END'
#include <signal.h>
#include <unistd.h>

static void stop(int number) { (void)number; _exit(0); }

int main(int count, char **arguments) {
    (void)arguments;
    signal(SIGINT, stop);
    signal(SIGTERM, stop);
    signal(SIGCHLD, SIG_IGN);
    while (count == 1) pause();
    return 0;
}
END
