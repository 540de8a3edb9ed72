#include "cli/commands/setup/remote_setup.hpp"

#include <algorithm>

#include "base/json/json.hpp"
#include "base/secrets/digest.hpp"
#include "cli/commands/setup/package_file.hpp"
#include "cli/commands/setup/ssh_program.hpp"
#include "cli/output/cells.hpp"

namespace p2p {
namespace {

constexpr std::string_view setup_result_mark = "\np2p-setup-result ",
                           setup_begin_mark = "\np2p-setup-begin\n";
constexpr int no_sudo_status = 90;
constexpr std::size_t shown_output_lines = 8;

// The scripts become one line without backslashes, which any login shell passes on unchanged.
constexpr std::string_view as_root_script = R"sh(
exec 2>&1; echo; echo p2p-setup-begin;
[ "$(id -u)" = 0 ] && exec "$@";
sudo -n true </dev/null || exit 90;
exec sudo -n "$@")sh";

constexpr std::string_view remote_checks_script = R"sh(
set -eu; kind=$1 hash=$2 coordinators=$3 cluster=$4 replaces=$5; shift 5;
read -r token;
PATH=$PATH:/usr/local/bin:/usr/sbin:/sbin; program=p2p_admin state=/var/lib/p2p_admin;
refuse() { printf %s "$1"; echo; exit 1; };
report() { set -f; echo; printf '%s ' p2p-setup-result $1; echo; };
is_installed() {
  case $(dpkg-query -W -f '${db:Status-Status}' p2p-admin 2>/dev/null) in half-*|unpacked) return 1;; esac;
  command -v p2p_admin >/dev/null;
};
is_member() {
  systemctl -q is-enabled p2p-admin@worker 2>/dev/null || return 1;
  [ -f $state/cluster.json ] || { [ -z "$replaces" ]; return; };
  grep -qF -e "$cluster" $state/cluster.json;
};
is_installed || [ "$hash" ] || refuse "p2p_admin is not installed there; add --package FILE";
if [ -z "$replaces" ] || [ -f "$state/tls/node-$replaces.pem" ]; then :;
elif grep -qsF -e "$cluster" $state/cluster.json; then
  refuse "it is in this cluster under another name, so it cannot replace $replaces; check the host";
elif systemctl -q is-active p2p-admin@worker 2>/dev/null; then
  refuse "it runs another worker, so it cannot replace $replaces; check the host, or stop p2p-admin@worker there";
fi;)sh";

// An installed program is kept, because only `upgrade` can roll back. An archive needs a folder that allows execution.
constexpr std::string_view remote_install_script = R"sh(
[ "$kind" = tar.gz ] && parent=/opt || parent=/var/tmp;
mkdir -p $parent; folder=$(mktemp -d $parent/.p2p-setup.XXXXXX);
trap 'rm -rf "$folder"' EXIT; trap 'exit 1' HUP INT TERM PIPE;
file=$folder/p2p-admin.$kind;
cat >"$file"; exec </dev/null;
with_apt() { DEBIAN_FRONTEND=noninteractive apt-get -qy -o DPkg::Lock::Timeout=300 "$@"; };
install_package() {
  case $kind in
    deb) with_apt install "$file" || { with_apt update; with_apt install "$file"; };;
    rpm) if command -v dnf; then dnf -y install "$file"; else rpm -U "$file"; fi;;
    tar.gz) tar -xzf "$file" -C "$folder" && program=$(echo "$folder"/*/bin/p2p_admin);;
  esac;
};
if is_installed; then :;
elif [ "$(sha256sum <"$file")" = "$hash  -" ]; then
  install_package >"$folder/log" 2>&1 || { tail -n 20 "$folder/log"; refuse "the package could not be installed"; };
else refuse "the package did not arrive intact"; fi;)sh";

constexpr std::string_view remote_preview_script = R"sh(
[ -d /run/systemd/system ] || refuse "systemd is not running there";
is_installed || { report '{"hostname": "'"$(uname -n)"'"}'; exit; };
case $(p2p_admin setup worker --help) in *--dry-run*) ;;
  *) refuse "its p2p_admin is an earlier release, which lacks --dry-run; nothing was changed";; esac;
set -- "$@" --dry-run;)sh";

constexpr std::string_view remote_setup_script = R"sh(
[ -z "$coordinators" ] || is_member || set -- "$@" --coord="$coordinators";
[ -z "$replaces" ] || set -- "$@" --node-id="$replaces";
result=$(echo "$token" | "$program" setup worker --join-token-file - -o json "$@") || refuse "$result";
report "$result")sh";

std::string remote_word(std::string_view text) {
  std::string word = "'";
  for (const char c : text) word += c == '\'' ? "'\"'\"'" : std::string(1, c == '\n' ? ' ' : c);
  return word + '\'';
}

std::vector<std::string> last_output_lines(std::string_view output) {
  std::vector<std::string> lines;
  if (const std::size_t mark = output.find(setup_begin_mark); mark != output.npos)
    output.remove_prefix(mark + setup_begin_mark.size());  // banners and login scripts
  while (!output.empty() && lines.size() < shown_output_lines) {
    const std::size_t begin = output.rfind('\n') + 1;
    std::string_view line = output.substr(begin);
    output = output.substr(0, begin > 0 ? begin - 1 : 0);
    if (line.ends_with('\r')) line.remove_suffix(1);
    const Value error = json::parse(line).value_or(Value())["error"];  // of `setup -o json`
    for (const std::string key : {"hint", "cause"})
      if (error[key].is_string()) lines.insert(lines.begin(), key + ": " + error[key].as_string());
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
  if (ssh.output_cut)
    return {
        Errc::method_failed,
        "the login printed too much to read the result; check with 'p2p_admin nodes' whether it has joined"};
  if (ssh.exit_code == ssh_failure_status && ssh.output.contains("HOST IDENTIFICATION HAS CHANGED"))
    return {
        Errc::node_unreachable,
        "an SSH host key has changed; if that machine was reinstalled, remove the old key with ssh-keygen "
        "-R, and check the new one"};
  if (ssh.exit_code == ssh_failure_status)
    return {Errc::node_unreachable,
            "ssh could not connect, could not log in without a prompt, or lost the connection"};
  if (ssh.exit_code == no_sudo_status)
    return {Errc::forbidden,
            "sudo is missing or asks for a password; log in as root, or allow sudo without one"};
  return {Errc::method_failed, ssh.ok() ? "setup did not report a result" : "setup did not succeed"};
}

/// The machine's own hints are for someone who runs `setup` there. The program may be of any release, so only its text tells.
std::string advice_over_ssh(const std::vector<std::string>& lines, const RemoteOrder& order) {
  constexpr std::string_view before_name = "the name ", after_name = " belongs to another machine (";
  const auto is_printed = [&lines](std::string_view text) {
    return std::ranges::any_of(lines, [text](const std::string& line) { return line.contains(text); });
  };
  for (const std::string& line : lines)
    if (const std::size_t end = line.find(after_name); line.starts_with(before_name) && end != line.npos)
      return replace_advice(line.substr(before_name.size(), end - before_name.size()));
  if (order.coordinators.empty() || !is_printed("waiting for a coordinator") ||
      is_printed("joined the cluster") || is_printed("--advertise"))
    return {};
  return "if the machines know the coordinator by another address than " + order.coordinators +
         ", add --coord ADDRESS, and run on the coordinator: sudo p2p_admin setup coordinator --advertise "
         "ADDRESS";
}

}  // namespace

Result<RemotePackage> RemotePackage::of(std::string bytes, const std::string& path) {
  const Result<std::string_view> kind = package_file_kind(bytes, path);
  if (!kind) return fail(kind.error());
  std::string hash = hex(as_text(p2p::sha256(bytes)));
  return RemotePackage{*kind, std::move(bytes), std::move(hash)};
}

std::string remote_setup_line(const RemotePackage& package, const RemoteOrder& order) {
  std::string script(remote_checks_script);
  script.append(order.is_dry_run ? remote_preview_script : remote_install_script).append(remote_setup_script);
  std::string line = "sh -c " + remote_word(as_root_script) + " sh sh -c " + remote_word(script) + " sh " +
                     remote_word(package.kind);
  for (const std::string* word : {&package.sha256, &order.coordinators, &order.cluster_id, &order.replaces})
    line += ' ' + remote_word(*word);
  for (const std::string& option : order.options) line += ' ' + remote_word(option);
  return line;
}

Result<Value> read_remote_setup(const ChildResult& ssh, const RemoteOrder& order) {
  const std::size_t mark = ssh.output.rfind(setup_result_mark);
  if (ssh.ok() && !ssh.cancelled && !ssh.timed_out && mark != std::string::npos) {
    const std::string_view rest = std::string_view(ssh.output).substr(mark + setup_result_mark.size());
    Value result = json::parse(rest.substr(0, rest.find('\n'))).value_or(Value());
    if (!string_or_empty(result["node_id"]).empty() || (order.is_dry_run && result["hostname"].is_string()))
      return result;
  }
  std::vector<std::string> lines = last_output_lines(ssh.output);
  if (const std::string advice = advice_over_ssh(lines, order); !advice.empty())
    lines.push_back("hint: " + advice);
  return fail(remote_failure(ssh).with("output", Array(lines.begin(), lines.end())));
}

std::string replace_advice(const std::string& id) {
  return "if this machine takes its place, add --replace " + id + ", which keeps its labels";
}

}  // namespace p2p
