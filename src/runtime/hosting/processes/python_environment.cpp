#include "hosting/processes/python_environment.hpp"

#include <algorithm>
#include <array>
#include <fstream>
#include <system_error>

#include <sys/stat.h>

#include "base/processes/user_name.hpp"
#include "base/secrets/digest.hpp"

namespace p2p {
namespace {

namespace fs = std::filesystem;

constexpr std::string_view complete_marker = "/complete";

/// Shell functions for the scripts below, which take the arguments FOLDER LATEST PYTHON WRITTEN REPLACED. They run in the
/// service's folder. With -I, Python does not import modules from there.
///
/// `reuse` succeeds if FOLDER works, or if it could be made a link to an earlier environment. That one must run the same
/// interpreter, and find its packages, which are in a folder named after the minor version.
///
/// `unlinked` searches its arguments for an environment of release 1.4.0, which has no link LATEST:
///
///  1. Release 1.4.0 builds an environment, and uses it after requirements.txt was WRITTEN.
///  2. Python is REPLACED, and the node is upgraded. The environment's name can no longer be computed.
///  3. Of those that fit these times, it is the smallest in which pip finds nothing to install.
///
/// In `install`, pip fails within seconds without a network, unless its configuration says otherwise. What a failure leaves
/// would keep a full disk full, which pip cannot always say: its messages are on the same disk.
constexpr std::string_view environment_functions =
    R"script(folder=$1 latest=$2 python=$3 written=$4 replaced=$5; shift 5
link() { mkdir -p "${2%/*}" && ln -sfnTr "$1" "$2"; }
fits() {
  identify='import os, sys; print(os.path.realpath(sys.executable), sys.version)'
  [ -e "$1/complete" ] && own=$("$1/bin/python" -I -c "import pip; $identify" 2>/dev/null) &&
    [ "$own" = "$("$python" -I -c "$identify")" ]
}
unlinked() {
  [ "$replaced" != 0 ] || return 0
  for each; do
    used=$(stat -c %Y "$each/complete" 2>/dev/null) && [ "$used" -ge "$written" ] &&
      [ "$(stat -c %Y "$each/pyvenv.cfg")" -le "$replaced" ] && [ ! -L "$each" ] &&
      echo "$(ls -d "$each"/lib/*/site-packages/*-info | wc -l) $used $each"
  done | sort -k1,1n -k2,2nr | while read -r _ _ each; do
    fits "$each" && plan=$(PIP_CONFIG_FILE=/dev/null "$each/bin/python" -I -m pip --isolated install --dry-run --no-index \
      --disable-pip-version-check --no-input --timeout 5 --retries 0 -r requirements.txt 2>/dev/null) || continue
    case $plan in *"Would install"*) ;; *) echo "$each"; break ;; esac
  done
}
reuse() {
  if [ ! -e "$folder/complete" ] || [ ! -e "$folder/bin/python" ]; then
    rm -rf "$folder"
    if fits "$latest"; then earlier=$latest; else earlier=$(unlinked "$@"); fi
    [ -n "$earlier" ] && link "$earlier" "$folder" || return 1
  fi
  touch "$folder/complete"
  [ "$latest" -ef "$folder" ] || link "$folder" "$latest" || :
}
undo() {
  code=$? room=$(stat -f -c '%a*%S' "$folder" 2>/dev/null)
  rm -rf "$folder"
  [ $((${room:-0})) -ge 16777216 ] ||
    echo "ERROR: the state directory cannot be written: No space left on device" >&2
  exit "$code"
}
install() {
  wanted=$(cat requirements.txt)
  "$python" -I -m venv --clear "$folder" || undo
  settings=$("$folder/bin/python" -I -m pip config list 2>/dev/null)
  case $settings in *timeout=*) ;; *) set -- --timeout 5 "$@" ;; esac
  case $settings in *retries=*) ;; *) set -- --retries 1 "$@" ;; esac
  "$folder/bin/python" -I -m pip install --disable-pip-version-check --no-input --no-user "$@" || undo
  [ "$wanted" = "$(cat requirements.txt)" ] || { echo "ERROR: requirements.txt was changed meanwhile" >&2; exit 1; }
  link "$folder" "$latest" || undo
  : > "$folder/complete"
}
)script";

/// Further arguments: SERVICE, the service's folder, and those for pip.
constexpr std::string_view make_script = R"script(cd "$1" || exit; shift
reuse "${folder%/*}"/* || install "$@")script";

/// Further arguments: IN_PLACE and those for pip. The unit's files are deleted with it, so an environment that refers to
/// them (`-e .`) gets a copy of its own.
constexpr std::string_view account_script =
    R"script(folder=$HOME/$folder latest=$HOME/$latest in_place=$1; shift
unset NETRC SSH_AUTH_SOCK XDG_CONFIG_HOME XDG_CACHE_HOME
mkdir -p "$HOME/venv" && exec 9>"$HOME/venv/lock" && flock 9 || exit
reuse "$HOME"/venv/*/env && exit
rm -rf "${folder%/env}" && mkdir -p "$folder" || exit
if [ "$in_place" = yes ]; then cp -a . "${folder%/env}/source" && cd "${folder%/env}/source" || exit; fi
install "$@")script";

/// A relative path is one from the service's folder, where its process starts, or else from the node's.
std::string absolute_program(const std::string& python, const fs::path& directory) {
  std::error_code error;
  if (!python.contains('/') || python.starts_with('/')) return python;
  return (fs::exists(directory / python, error) ? directory / python : fs::absolute(python, error)).string();
}

/// The path of the interpreter, which is part of the digest.
std::string program_of(const std::string& python, std::string_view path) {
  std::error_code error;
  if (python.contains('/')) return fs::canonical(python, error).string();
  while (!path.empty()) {
    const std::string_view folder = path.substr(0, path.find(':'));
    path.remove_prefix(std::min(path.size(), folder.size() + 1));
    const fs::path found = fs::canonical(fs::path(folder) / python, error);
    if (!error) return found.string();
  }
  return {};
}

void add_file(Sha256& digest, const fs::path& path) {
  std::error_code error;
  digest.add(path.string()).add({"\0", 1}).add(std::to_string(fs::file_size(path, error)));
  digest.add(std::to_string(fs::last_write_time(path, error).time_since_epoch().count())).add({"\0", 1});
}

/// Hashes the content, so that copies of a wheel are equal.
void add_wheel(std::initializer_list<Sha256*> digests, const fs::path& path) {
  std::ifstream file(path, std::ios::binary);
  std::string part(256 * 1024, '\0');
  for (Sha256* digest : digests) digest->add(path.filename().string()).add({"\0", 1});
  do {
    file.read(part.data(), static_cast<std::streamsize>(part.size()));
    for (Sha256* digest : digests) digest->add({part.data(), static_cast<std::size_t>(file.gcount())});
  } while (file);
}

std::vector<fs::path> wheels_in(const std::string& directory) {
  std::vector<fs::path> wheels;
  std::error_code error;
  for (fs::directory_iterator it(directory + "/wheels", error), end; !error && it != end; it.increment(error))
    wheels.push_back(it->path());
  std::ranges::sort(wheels);
  return wheels;
}

void add_pip_arguments(Arguments& command, const std::string& directory) {
  command.insert(command.end(), {"-r", "requirements.txt"});
  if (!wheels_in(directory).empty()) command.insert(command.end(), {"--no-index", "--find-links", "wheels"});
}

/// In seconds, or 0. Unlike the time of modification, it is not set by the package from which the file came.
std::string time_of_arrival(const std::string& path) {
  struct stat facts{};
  return std::to_string(::stat(path.c_str(), &facts) == 0 ? facts.st_ctime : 0);
}

/// All that decides what an environment contains.
struct EnvironmentInputs {
  std::string_view requirements;
  const PipInputs& pip;
  std::string service;      // its folder
  std::string program;      // the interpreter, as it is started
  std::string interpreter;  // its file
};

EnvironmentInputs environment_inputs(std::string_view requirements, const PipInputs& pip,
                                     const std::string& python, const std::string& path,
                                     const std::string& directory) {
  std::error_code error;
  const std::string service = fs::absolute(directory, error).lexically_normal().string();
  const std::string program = absolute_program(python, service);
  return {requirements, pip, service, program, program_of(program, path)};
}

/// Sets `folder`, as release 1.4.0 does, and `latest`.
PythonEnvironment named_environment(const EnvironmentInputs& inputs, const std::string& root,
                                    const std::string& suffix) {
  Sha256 exact, lasting;
  add_file(exact.add(inputs.requirements).add({"\0", 1}), inputs.interpreter);
  lasting.add(inputs.requirements).add({"\0", 1}).add(inputs.program).add({"\0", 1});
  for (const fs::path& wheel : wheels_in(inputs.service)) add_wheel({&exact, &lasting}, wheel);
  const auto name_of = [&](Sha256& digest) {
    const Digest key = digest.add(inputs.pip.for_environment).finish();
    return hex(as_text(key)).substr(0, 32);
  };
  PythonEnvironment made;
  made.names = {name_of(exact), name_of(lasting)};
  made.folder = root + '/' + made.names.front() + suffix;
  made.latest = root + '/' + made.names.back() + suffix;
  made.variables = inputs.pip.variables;
  return made;
}

/// Appends the command that runs `script`, up to its further arguments. pip cannot tell whether an environment has the
/// present content of local packages, so those are never searched for.
void add_script(Arguments& command, std::string_view script, const PythonEnvironment& environment,
                const EnvironmentInputs& inputs, const std::string& python) {
  command.insert(command.end(),
                 {"sh", "-c", std::string(environment_functions).append(script), "sh", environment.folder,
                  environment.latest, python, time_of_arrival(inputs.service + "/requirements.txt"),
                  inputs.pip.has_local_packages ? "0" : time_of_arrival(inputs.interpreter)});
}

}  // namespace

bool PythonEnvironment::ready() const {
  std::error_code error;
  const std::string marker = folder + std::string(complete_marker);
  fs::last_write_time(marker, fs::file_time_type::clock::now(), error);  // first: see environment_sweep.cpp
  if (!fs::exists(marker, error) || !fs::exists(python(), error)) return false;
  if (fs::equivalent(folder, latest, error)) return true;
  // Release 1.4.0 has built it, or an earlier interpreter has returned. The environment works without the link.
  fs::remove(latest, error);
  fs::create_directory_symlink(fs::canonical(folder, error).filename(), latest, error);
  return true;
}

std::optional<PythonEnvironment> environment_for(std::string_view requirements, const PipInputs& inputs,
                                                 const std::string& python, const std::string& path,
                                                 const std::string& directory, const std::string& root) {
  if (!inputs.any) return std::nullopt;
  const EnvironmentInputs all = environment_inputs(requirements, inputs, python, path, directory);
  PythonEnvironment made = named_environment(all, root, "");
  std::error_code error;
  made.may_be_reused = fs::exists(made.latest, error);
  // flock: when several services or nodes need the same environment, one creates it and the others wait.
  Arguments command{"flock", made.folder + ".lock"};
  add_script(command, make_script, made, all, all.program);
  command.push_back(all.service);
  add_pip_arguments(command, directory);
  made.commands = {{"mkdir", "-p", root}, std::move(command)};
  return made;
}

std::optional<PythonEnvironment> account_environment_for(std::string_view requirements, PipInputs inputs,
                                                         const std::string& python, const std::string& path,
                                                         const std::string& directory) {
  if (!inputs.any) return std::nullopt;
  inputs.for_environment += inputs.for_service;
  const EnvironmentInputs all = environment_inputs(requirements, inputs, python, path, directory);
  PythonEnvironment made = named_environment(all, "venv", "/env");
  made.may_be_reused = true;
  const bool is_in_place = !inputs.for_service.empty() || (python.contains('/') && !python.starts_with('/'));
  Arguments& command = made.commands.emplace_back();
  add_script(command, account_script, made, all, python);
  command.emplace_back(is_in_place ? "yes" : "no");
  add_pip_arguments(command, directory);
  return made;
}

std::vector<std::string> variables_for_pip(const std::map<std::string, std::string, std::less<>>& node,
                                           const std::set<std::string>& named) {
  constexpr std::array known = std::to_array<std::string_view>(
      {"HOME", "NETRC", "XDG_CONFIG_HOME", "XDG_CONFIG_DIRS", "XDG_CACHE_HOME", "SSL_CERT_FILE",
       "SSL_CERT_DIR", "REQUESTS_CA_BUNDLE", "CURL_CA_BUNDLE", "SSH_AUTH_SOCK", "http_proxy", "https_proxy",
       "all_proxy", "no_proxy", "HTTP_PROXY", "HTTPS_PROXY", "ALL_PROXY", "NO_PROXY"});
  std::vector<std::string> variables;
  for (const auto& [name, value] : node)
    if (name.starts_with("PIP_") || std::ranges::find(known, name) != known.end() || named.contains(name))
      variables.push_back(name + '=' + value);
  if (!node.contains("HOME"))  // services of systemd may lack it; Python finds the folder in the same way
    if (const std::string home = home_of_user(); !home.empty()) variables.push_back("HOME=" + home);
  return variables;
}

}  // namespace p2p
