#include "hosting/processes/python_environment.hpp"

#include <algorithm>
#include <array>
#include <fstream>
#include <system_error>

#include "base/processes/user_name.hpp"
#include "base/secrets/digest.hpp"

namespace p2p {
namespace {

namespace fs = std::filesystem;

constexpr std::string_view complete_marker = "/complete";
/// Arguments: FOLDER PYTHON SERVICE and the arguments for pip, which runs in the folder SERVICE. With -I, Python does
/// not import modules from there. Without a network pip fails within seconds, unless its configuration says otherwise.
/// What a failure leaves would keep a full disk full, which pip cannot always say: its messages are on the same disk.
constexpr const char* make_script = R"script(folder=$1 python=$2; cd "$3" || exit; shift 3
undo() {
  code=$? room=$(stat -f -c '%a*%S' "$folder" 2>/dev/null)
  rm -rf "$folder"
  [ $((${room:-0})) -ge 16777216 ] ||
    echo "ERROR: the state directory cannot be written: No space left on device" >&2
  exit "$code"
}
[ -e "$folder/complete" ] && exit 0
wanted=$(cat requirements.txt)
"$python" -I -m venv --clear "$folder" || undo
settings=$("$folder/bin/python" -I -m pip config list 2>/dev/null)
case $settings in *timeout=*) ;; *) set -- --timeout 5 "$@" ;; esac
case $settings in *retries=*) ;; *) set -- --retries 1 "$@" ;; esac
"$folder/bin/python" -I -m pip install --disable-pip-version-check --no-input --no-user "$@" || undo
[ "$wanted" = "$(cat requirements.txt)" ] || { echo "ERROR: requirements.txt was changed meanwhile" >&2; exit 1; }
: > "$folder/complete")script";

/// Arguments: MAKE_SCRIPT FOLDER PYTHON IN_PLACE DAYS and the arguments for pip. The unit's files are deleted with it, so an
/// environment that refers to them (`-e .`) gets a copy of its own.
constexpr const char* account_script = R"script(set -e
make=$1 folder=$HOME/$2 python=$3 in_place=$4 days=$5 source=$PWD; shift 5
unset NETRC SSH_AUTH_SOCK XDG_CONFIG_HOME XDG_CACHE_HOME
mkdir -p "$HOME/venv"
exec 9>"$HOME/venv/lock"; flock 9
[ ! -e "$folder/complete" ] || exec touch "$folder/complete"
for old in "$HOME"/venv/*/env; do
  [ -n "$(find "$old/complete" -mtime "-$days" 2>/dev/null)" ] || rm -rf "${old%/env}"
done
rm -rf "${folder%/env}"; mkdir -p "$folder"
if [ "$in_place" = yes ]; then source=${folder%/env}/source; cp -a . "$source"; fi
exec sh -c "$make" sh "$folder" "$python" "$source" "$@")script";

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
void add_wheel(Sha256& digest, const fs::path& path) {
  std::ifstream file(path, std::ios::binary);
  std::string part(256 * 1024, '\0');
  digest.add(path.filename().string()).add({"\0", 1});
  do {
    file.read(part.data(), static_cast<std::streamsize>(part.size()));
    digest.add({part.data(), static_cast<std::size_t>(file.gcount())});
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

}  // namespace

bool PythonEnvironment::ready() const {
  std::error_code error;
  const bool is_complete = fs::exists(folder + std::string(complete_marker), error);
  if (is_complete)
    fs::last_write_time(folder + std::string(complete_marker), fs::file_time_type::clock::now(), error);
  return is_complete;
}

std::optional<PythonEnvironment> environment_for(std::string_view requirements, const PipInputs& inputs,
                                                 const std::string& python, const std::string& path,
                                                 const std::string& directory, const std::string& root) {
  if (!inputs.any) return std::nullopt;
  std::error_code error;
  const std::string service = fs::absolute(directory, error).lexically_normal().string();
  const std::string program = absolute_program(python, service);
  Sha256 digest;
  digest.add(requirements).add({"\0", 1});
  add_file(digest, program_of(program, path));
  const std::vector<fs::path> wheels = wheels_in(directory);
  for (const fs::path& wheel : wheels) add_wheel(digest, wheel);
  digest.add(inputs.for_environment);
  const Digest key = digest.finish();
  PythonEnvironment made;
  made.folder = root + '/' + hex(as_text(key)).substr(0, 32);
  made.variables = inputs.variables;
  // flock: when several services or nodes need the same environment, one creates it and the others wait.
  made.commands = {
      {"mkdir", "-p", root},
      {"flock", made.folder + ".lock", "sh", "-c", make_script, "sh", made.folder, program, service}};
  add_pip_arguments(made.commands.back(), directory);
  return made;
}

std::optional<PythonEnvironment> account_environment_for(std::string_view requirements, PipInputs inputs,
                                                         const std::string& python, const std::string& path,
                                                         const std::string& directory) {
  inputs.for_environment += inputs.for_service;
  std::optional<PythonEnvironment> made =
      environment_for(requirements, inputs, python, path, directory, "venv");
  if (!made) return made;
  made->folder += "/env";
  const bool is_in_place = !inputs.for_service.empty() || (python.contains('/') && !python.starts_with('/'));
  const auto days = std::chrono::floor<std::chrono::days>(PythonEnvironment::unused_for).count();
  made->commands = {{"sh", "-c", account_script, "sh", make_script, made->folder, python,
                     is_in_place ? "yes" : "no", std::to_string(days)}};
  add_pip_arguments(made->commands.back(), directory);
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

void remove_unused_environments(const std::string& root, fs::file_time_type now) {
  std::error_code error;
  for (fs::directory_iterator it(root, error), end; !error && it != end; it.increment(error)) {
    std::error_code ignored;
    const auto used = fs::last_write_time(it->path() / complete_marker.substr(1), ignored);
    const bool unfinished = static_cast<bool>(ignored);
    const auto since = unfinished ? fs::last_write_time(it->path(), ignored) : used;
    if (now - since > PythonEnvironment::unused_for) fs::remove_all(it->path(), ignored);
  }
}

}  // namespace p2p
