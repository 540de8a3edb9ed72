#include "cli/commands/setup/remote_setup.hpp"

#include <algorithm>

#include "base/digest.hpp"
#include "base/json.hpp"
#include "cli/commands/setup/package_file.hpp"
#include "cli/output/cells.hpp"

namespace p2p {
namespace {

constexpr std::string_view setup_result_mark = "p2p-setup-result ";
constexpr int ssh_failure_status = 255, no_sudo_status = 90;
constexpr std::size_t shown_output_lines = 8;

// Both become one line without backslashes, which any login shell passes on unchanged.
constexpr std::string_view as_root_script = R"sh(
[ "$(id -u)" = 0 ] && exec "$@";
sudo -n true </dev/null || exit 90;
exec sudo -n "$@")sh";

// An installed program is kept, because only `upgrade` can roll back. An archive needs a folder that allows execution.
constexpr std::string_view remote_setup_script = R"sh(
set -eu; kind=$1 hash=$2 coordinators=$3 cluster=$4; shift 4;
read -r token;
PATH=$PATH:/usr/local/bin:/usr/sbin:/sbin;
[ "$kind" = tar.gz ] && parent=/opt || parent=/var/tmp;
mkdir -p $parent; folder=$(mktemp -d $parent/.p2p-setup.XXXXXX);
trap 'rm -rf "$folder"' EXIT; trap 'exit 1' HUP INT TERM PIPE;
file=$folder/p2p-admin.$kind program=p2p_admin;
cat >"$file"; exec </dev/null;
is_installed() {
  case $(dpkg-query -W -f '${db:Status-Status}' p2p-admin 2>/dev/null) in half-*|unpacked) return 1;; esac;
  command -v p2p_admin >/dev/null;
};
with_apt() { DEBIAN_FRONTEND=noninteractive apt-get -qy -o DPkg::Lock::Timeout=300 "$@"; };
install_package() {
  case $kind in
    deb) with_apt install "$file" || { with_apt update; with_apt install "$file"; };;
    rpm) if command -v dnf; then dnf -y install "$file"; else rpm -U "$file"; fi;;
    tar.gz) tar -xzf "$file" -C "$folder" && program=$(echo "$folder"/*/bin/p2p_admin);;
  esac;
};
if is_installed; then :;
elif [ "$kind" = none ]; then echo "p2p_admin is not installed there; add --package FILE" >&2; exit 1;
elif [ "$(sha256sum <"$file")" = "$hash  -" ]; then
  install_package >"$folder/log" 2>&1 || { tail -n 20 "$folder/log" >&2; echo "the package could not be installed" >&2; exit 1; };
else echo "the package did not arrive intact" >&2; exit 1; fi;
is_member() {
  joined=/var/lib/p2p_admin/cluster.json;
  systemctl -q is-enabled p2p-admin@worker 2>/dev/null || return 1;
  [ -f $joined ] || return 0;
  grep -qF -e "$cluster" $joined;
};
[ -z "$coordinators" ] || is_member || set -- "$@" --coord="$coordinators";
result=$(echo "$token" | "$program" setup worker --join-token-file - -o json "$@") || { echo "$result" >&2; exit 1; };
set -f; echo; echo p2p-setup-result $result)sh";

std::string remote_word(std::string_view text) {
  std::string word = "'";
  for (const char c : text) word += c == '\'' ? "'\"'\"'" : std::string(1, c == '\n' ? ' ' : c);
  return word + '\'';
}

std::vector<std::string> last_output_lines(std::string_view output) {
  std::vector<std::string> lines;
  while (!output.empty() && lines.size() < shown_output_lines) {
    const std::size_t begin = output.rfind('\n') + 1;
    std::string_view line = output.substr(begin);
    output = output.substr(0, begin > 0 ? begin - 1 : 0);
    if (line.ends_with('\r')) line.remove_suffix(1);
    const Value error = json::parse(line).value_or(Value())["error"];  // of `setup -o json`
    if (error["hint"].is_string()) lines.insert(lines.begin(), "hint: " + error["hint"].as_string());
    if (!line.empty())
      lines.insert(lines.begin(),
                   error["detail"].is_string() ? error["detail"].as_string() : std::string(line));
  }
  return lines;
}

Error remote_failure(const ChildResult& ssh) {
  if (ssh.not_started) return *ssh.not_started;
  if (ssh.cancelled) return {Errc::cancelled, "interrupted; the installation may still finish there"};
  if (ssh.timed_out) return {Errc::timeout, "not finished in time; it may be partly set up"};
  if (ssh.exit_code == ssh_failure_status)
    return {Errc::node_unreachable,
            "ssh could not connect, could not log in without a prompt, or lost the connection"};
  if (ssh.exit_code == no_sudo_status)
    return {Errc::forbidden,
            "sudo is missing or asks for a password; log in as root, or allow sudo without one"};
  return {Errc::method_failed, ssh.ok() ? "setup did not report a result" : "setup did not succeed"};
}

}  // namespace

Result<RemotePackage> RemotePackage::of(std::string bytes, const std::string& path) {
  const Result<std::string_view> kind = package_file_kind(bytes, path);
  if (!kind) return fail(kind.error());
  std::string hash = hex(as_text(p2p::sha256(bytes)));
  return RemotePackage{*kind, std::move(bytes), std::move(hash)};
}

Result<void> check_ssh_host(const std::string& host) {
  const auto is_unfit = [](unsigned char c) { return c <= ' ' || c >= 0x7f; };
  if (!host.empty() && !host.starts_with('-') && std::ranges::none_of(host, is_unfit)) return {};
  return fail(Errc::invalid_params, "--ssh: '" + host + "' is not a host; expected HOST or USER@HOST");
}

std::vector<std::string> ssh_setup_command(const std::string& host, const RemotePackage& package,
                                           const std::string& coordinators, const std::string& cluster_id,
                                           const std::vector<std::string>& options) {
  std::string line = "sh -c " + remote_word(as_root_script) + " sh sh -c " +
                     remote_word(remote_setup_script) + " sh " + remote_word(package.kind) + ' ' +
                     remote_word(package.sha256) + ' ' + remote_word(coordinators) + ' ' +
                     remote_word(cluster_id);
  for (const std::string& option : options) line += ' ' + remote_word(option);
  return {"ssh", "-T", "-oBatchMode=yes", "-oConnectTimeout=30", "-oServerAliveInterval=15",
          "--",  host, std::move(line)};
}

Result<std::string> read_remote_setup(const ChildResult& ssh) {
  const std::size_t mark = ssh.output.rfind('\n' + std::string(setup_result_mark));
  if (ssh.ok() && !ssh.cancelled && !ssh.timed_out && mark != std::string::npos) {
    const std::string_view rest = std::string_view(ssh.output).substr(mark + 1 + setup_result_mark.size());
    std::string id =
        string_or_empty(json::parse(rest.substr(0, rest.find('\n'))).value_or(Value())["node_id"]);
    if (!id.empty()) return id;
  }
  const std::vector<std::string> lines = last_output_lines(ssh.output);
  return fail(remote_failure(ssh).with("output", Array(lines.begin(), lines.end())));
}

}  // namespace p2p
