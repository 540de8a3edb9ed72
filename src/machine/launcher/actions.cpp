#include "launcher/actions.hpp"

#include <array>
#include <cerrno>
#include <charconv>
#include <cstdio>
#include <filesystem>
#include <fstream>
#include <map>
#include <sstream>

#include <fcntl.h>
#include <poll.h>
#include <pwd.h>
#include <sys/file.h>
#include <sys/stat.h>
#include <sys/wait.h>

#include "base/files/free_room.hpp"
#include "base/processes/spawn.hpp"
#include "launcher/data_folder.hpp"
#include "launcher/set_aside.hpp"
#include "launcher/unit_command.hpp"
#include "root_helper/connection.hpp"

namespace p2p::launcher {
namespace {

using root_helper::errno_failure;

constexpr std::size_t max_accounts = 256;
constexpr int stop_attempts = 500, stop_pause_ms = 20;

/// Runs one of the system's programs, and returns its stdout and stderr.
Outcome<std::string> run_tool(const std::vector<std::string>& command) {
  std::array<int, 2> ends{};
  if (::pipe2(ends.data(), O_CLOEXEC) != 0) return errno_failure(command.front());
  const UniqueFd reader(ends[0]);
  const auto pid = spawn_program({.arguments = command,
                                  .environment = {"SYSTEMD_COLORS=0"},
                                  .searches_path = true,
                                  .streams = {-1, ends[1], ends[1]}});
  ::close(ends[1]);
  if (!pid)
    return std::unexpected(command.front() + ": " + std::generic_category().message(pid.error().number));
  std::string output;
  std::array<char, 4096> part{};
  for (ssize_t count = 0; (count = ::read(reader.get(), part.data(), part.size())) > 0;)
    output.append(part.data(), static_cast<std::size_t>(count));
  int status = 0;
  if (::waitpid(*pid, &status, 0) != *pid || status != 0)
    return std::unexpected(command.front() + " failed: " + output);
  return output;
}

/// The rest of the line that starts with `prefix`.
std::string text_after(const std::string& prefix, const std::string& output) {
  std::istringstream lines(output);
  for (std::string line; std::getline(lines, line);)
    if (line.starts_with(prefix)) return line.substr(prefix.size());
  return {};
}

int leading_number(std::string_view text) {
  int number = 0;
  (void)std::from_chars(text.begin(), text.end(), number);
  return number;
}

struct Account {
  std::uint32_t uid = 0, gid = 0;
  std::string comment;
};

/// Reads the file, because listing through NSS could mean listing a whole directory server.
std::map<std::string, Account> service_accounts() {
  std::map<std::string, Account> accounts;
  std::ifstream file("/etc/passwd");
  for (std::string line; std::getline(file, line);) {
    if (!line.starts_with(account_prefix)) continue;
    std::istringstream text(line);
    std::array<std::string, 5> fields;
    for (std::string& field : fields) std::getline(text, field, ':');
    const auto& [name, password, uid, gid, comment] = fields;
    accounts.emplace(name, Account{static_cast<std::uint32_t>(leading_number(uid)),
                                   static_cast<std::uint32_t>(leading_number(gid)), comment});
  }
  return accounts;
}

std::string account_comment(const Request& request) {
  return "p2p_admin service " + request.service + " on port " + std::to_string(request.port);
}

/// 0 if the account does not exist.
Outcome<std::uint32_t> find_uid(const Request& request) {
  const auto accounts = service_accounts();
  const auto found = accounts.find(names_of(request).account);
  if (found == accounts.end()) return 0;
  if (found->second.uid != 0 && found->second.comment == account_comment(request)) return found->second.uid;
  return std::unexpected("account " + found->first +
                         ": it was not created for this service; rename the service");
}

Outcome<void> ensure_account(const Request& request) {
  const Outcome<std::uint32_t> uid = find_uid(request);
  if (!uid) return std::unexpected(uid.error());
  if (*uid != 0) return {};
  if (service_accounts().size() >= max_accounts)
    return std::unexpected("accounts: this machine has the maximum of " + std::to_string(max_accounts) +
                           "; delete those of removed services with `p2p_launch purge`");
  const Names names = names_of(request);
  const Outcome<std::string> output =
      run_tool({"systemd-sysusers", "--inline",
                "u " + names.account + " - \"" + account_comment(request) + "\" " + names.cache_folder});
  if (find_uid(request).value_or(0) != 0) return {};
  return std::unexpected("account " + names.account + ": not created; " +
                         (output ? *output : output.error()));
}

Outcome<Machine> examine_machine() {
  const Outcome<std::string> output = run_tool({"systemd-run", "--version"});
  if (!output) return std::unexpected(output.error());
  const int version = leading_number(text_after("systemd ", *output));
  if (version == 0) return std::unexpected("systemd-run: unknown version: " + *output);
  std::error_code error;
  std::filesystem::path program = std::filesystem::read_symlink("/proc/self/exe", error);
  if (error) return std::unexpected("/proc/self/exe: " + error.message());
  const Outcome<UserIds> node = find_node_user();
  if (!node) return std::unexpected(node.error());
  return Machine{version, program.replace_filename("p2p_runner"), node->uid, prefers_memory(cache_root)};
}

Outcome<Answer> show_unit(const Request& request) {
  const Outcome<std::uint32_t> uid = find_uid(request);
  if (!uid) return std::unexpected(uid.error());
  const Outcome<std::string> output =
      run_tool({"systemctl", "show", "--property=MainPID,ControlGroup", names_of(request).unit});
  if (!output) return std::unexpected(output.error());
  return Answer{*uid, leading_number(text_after("MainPID=", *output)), text_after("ControlGroup=", *output)};
}

Outcome<Answer> start_unit(const Request& request) {
  const Outcome<Machine> machine = examine_machine();
  if (!machine) return std::unexpected(machine.error());
  if (auto account = ensure_account(request); !account) return std::unexpected(account.error());
  // With --quiet, systemd-run prints nothing about a unit that fails to start.
  if (auto started = run_tool(unit_command(request, *machine)); !started)
    return std::unexpected(started.error() +
                           "check the disk space and the unit's drop-ins, and see: journalctl -u " +
                           names_of(request).unit);
  Outcome<Answer> answer = show_unit(request);
  if (!answer || answer->pid != 0) return answer;
  return std::unexpected("the unit ended at once; see: journalctl -u " + names_of(request).unit);
}

/// systemd forgets a unit only when it has no processes.
bool is_forgotten(const std::filesystem::path& unit) {
  return ::access((units_folder / unit).c_str(), F_OK) != 0 && errno == ENOENT;
}

/// `systemctl stop` would wait for a node that is stopping, which may be waiting for this answer.
Outcome<Answer> stop_unit(const Request& request) {
  const std::string unit = names_of(request).unit;
  for (int attempt = 0; attempt < stop_attempts; ++attempt) {
    if (is_forgotten(unit)) return Answer{};
    (void)run_tool({"systemctl", "kill", "--signal=KILL", unit});  // fails if the unit has ended
    Outcome<Answer> answer = show_unit(request);
    if (!answer || (answer->pid == 0 && answer->cgroup.empty())) return answer;
    (void)::poll(nullptr, 0, stop_pause_ms);
  }
  return std::unexpected("processes remain after SIGKILL; see: systemctl status " + unit);
}

Outcome<Answer> end_unit(const Request& request) {
  if (auto queued = run_tool({"systemctl", "stop", "--no-block", names_of(request).unit}); !queued)
    return std::unexpected(queued.error());
  return Answer{};
}

/// `units`: one on each line. `deploy rm` does not end tasks, so it would be wrong advice for them.
std::string why_in_use(const Request& request, const std::string& units) {
  const std::string all = names_of(request).all_units, tasks = all.substr(0, all.find('*')) + "task-";
  std::istringstream lines(units);
  for (std::string line; std::getline(lines, line);)
    if (!line.contains(tasks))
      return request.service + ": it is running; remove it first with `p2p_admin deploy rm`";
  return request.service +
         ": a command or shell still runs in its environment; wait for that, or end it as root with: " +
         "systemctl stop '" + tasks + "*'";
}

std::filesystem::path set_aside_place(const Request& request) {
  return set_aside_root / std::filesystem::path(names_of(request).state_folder).filename();
}

/// The node's group can read the reports in it, because all that is created below inherits that group.
Outcome<void> create_set_aside_root() {
  constexpr mode_t mode = S_ISGID | 0751;
  if (struct stat facts{}; ::stat(set_aside_root, &facts) == 0 && (facts.st_mode & ALLPERMS) == mode)
    return {};
  const Outcome<UserIds> node = find_node_user();
  if (!node) return std::unexpected(node.error());
  if ((::mkdir(set_aside_root, S_IRWXU) != 0 && errno != EEXIST) ||
      ::chown(set_aside_root, 0, node->gid) != 0 || ::chmod(set_aside_root, mode) != 0)
    return errno_failure(set_aside_root);
  return {};
}

/// `folder`: the unit's private one. The account reaches it only through that descriptor.
Outcome<void> set_aside_files_of(const std::string& unit, int folder) {
  const Outcome<Request> service = parse_unit_name(unit);
  const std::optional<UserIds> account = service ? find_account(*service) : std::nullopt;
  if (!account) return {};  // a task tells its user what it has left
  (void)::fchmod(folder, S_IRWXU);
  return set_aside("/proc/self/fd/" + std::to_string(folder) + '/' + service->service,
                   set_aside_place(*service), {.owner = account, .create_parent = &create_set_aside_root});
}

Outcome<void> remove_private_folder(const std::filesystem::path& path) {
  const UniqueFd folder(::open(path.c_str(), O_RDONLY | O_DIRECTORY | O_NOFOLLOW | O_CLOEXEC));
  if (!folder || ::flock(folder.get(), LOCK_EX | LOCK_NB) != 0) return {};  // another launcher has it
  if (auto done = set_aside_files_of(path.filename(), folder.get()); !done)
    return std::unexpected(path.native() +
                           " is kept, because its files cannot be set aside: " + done.error());
  if (auto removed = run_tool({"rm", "-rf", "--one-file-system", path}); !removed)
    return std::unexpected(removed.error());
  return {};
}

/// Keeps the number of accounts exact, and a service from starting while it is purged.
Outcome<UniqueFd> lock_accounts() {
  for (const char* root : {state_root, cache_root})
    if (::mkdir(root, 0700) != 0 && errno != EEXIST) return errno_failure(root);
  UniqueFd lock(::open(state_root, O_RDONLY | O_DIRECTORY | O_CLOEXEC));
  if (!lock || ::flock(lock.get(), LOCK_EX) != 0) return errno_failure(state_root);
  return lock;
}

/// The account is deleted last, so that no file keeps a uid that someone else may get.
Outcome<Answer> purge_service(const Request& request) {
  const Names names = names_of(request);
  const Outcome<std::uint32_t> uid = find_uid(request);
  if (!uid) return std::unexpected(uid.error());
  if (*uid == 0 && ::access(names.state_folder.c_str(), F_OK) != 0)
    return std::unexpected(request.service +
                           ": no account or data for this port; list them with: grep ^p2ps- /etc/passwd");
  const Outcome<std::string> units = run_tool({"systemctl", "list-units", "--no-legend", names.all_units});
  if (!units) return std::unexpected(units.error());
  if (!units->empty()) return std::unexpected(why_in_use(request, *units));
  remove_unused_folders();
  Outcome<std::string> done = run_tool(
      {"rm", "-rf", "--one-file-system", names.state_folder, names.cache_folder, set_aside_place(request)});
  if (!done) return std::unexpected(done.error());
  if (*uid != 0) done = run_tool({"userdel", names.account});
  if (!done) return std::unexpected("the data is deleted, but the account remains: " + done.error());
  return Answer{};
}

Outcome<Answer> look_for_data(const Request& request) {
  const std::string folder = names_of(request).state_folder;
  const Outcome<bool> found = has_files(folder);
  if (!found) return std::unexpected(found.error());
  return Answer{.has_data = *found, .is_disk_full = free_room(folder) < room_to_start};
}

}  // namespace

Outcome<Answer> perform(const Request& request) {
  if (request.verb == Verb::show) return show_unit(request);
  if (request.verb == Verb::stop) return stop_unit(request);
  if (request.verb == Verb::end) return end_unit(request);
  if (request.verb == Verb::data) return look_for_data(request);
  const Outcome<UniqueFd> lock = lock_accounts();
  if (!lock) return std::unexpected(lock.error());
  return request.verb == Verb::purge ? purge_service(request) : start_unit(request);
}

void remove_unused_folders() {
  std::error_code error;
  for (std::filesystem::directory_iterator entry(cache_root, error), end; !error && entry != end;
       entry.increment(error)) {
    const std::filesystem::path unit = entry->path().filename();
    if (unit.extension() != ".service" || !is_forgotten(unit)) continue;
    if (auto removed = remove_private_folder(entry->path()); !removed)
      (void)std::fputs(encode_answer(std::unexpected(removed.error())).c_str(), stderr);
  }
}

std::vector<Request> services_with_accounts() {
  std::vector<Request> services;
  for (const auto& [name, account] : service_accounts()) {
    Request service{.verb = Verb::data};
    std::string word;
    std::istringstream(account.comment) >> word >> word >> service.service >> word >> word >> service.port;
    if (parse_request(encode_request(service)) && names_of(service).account == name)
      services.push_back(service);
  }
  return services;
}

std::optional<UserIds> find_account(const Request& service) {
  const auto accounts = service_accounts();
  const auto found = accounts.find(names_of(service).account);
  if (found == accounts.end() || found->second.uid == 0 || found->second.comment != account_comment(service))
    return std::nullopt;
  return UserIds{found->second.uid, found->second.gid};
}

Outcome<UserIds> find_node_user() {
  passwd user{};
  passwd* found = nullptr;
  std::array<char, 4096> texts{};
  if (::getpwnam_r("p2p_admin", &user, texts.data(), texts.size(), &found) != 0 || found == nullptr)
    return std::unexpected("the user p2p_admin does not exist; reinstall the package p2p-admin");
  return UserIds{user.pw_uid, user.pw_gid};
}

Outcome<bool> stop_units_of(const Request& service) {
  if (::access(units_folder, F_OK) != 0)
    return false;  // systemd does not run, as in an image that is being built
  const std::string all = names_of(service).all_units;
  const Outcome<std::string> units = run_tool({"systemctl", "list-units", "--no-legend", all});
  if (!units) return std::unexpected(units.error());
  if (units->empty()) return false;
  if (auto stopped = run_tool({"systemctl", "stop", all}); !stopped) return std::unexpected(stopped.error());
  return true;
}

Outcome<UserIds> provide_data_folder(const Request& service) {
  const Outcome<UniqueFd> lock = lock_accounts();
  if (!lock) return std::unexpected(lock.error());
  if (auto ensured = ensure_account(service); !ensured) return std::unexpected(ensured.error());
  const Names names = names_of(service);
  const std::optional<UserIds> account = find_account(service);
  if (!account) return std::unexpected("account " + names.account + ": it has just been deleted");
  const std::string folder = names.state_folder + "/.";
  struct stat facts{};
  if ((::mkdir(names.state_folder.c_str(), S_IRWXU) != 0 && errno != EEXIST) ||
      ::stat(folder.c_str(), &facts) != 0)
    return errno_failure(names.state_folder);
  // As systemd would at the next start. A disk from another machine has other uids.
  if (facts.st_uid != account->uid)
    if (auto given = run_tool(
            {"chown", "-hRP", std::to_string(account->uid) + ':' + std::to_string(account->gid), folder});
        !given)
      return std::unexpected(given.error());
  return *account;
}

}  // namespace p2p::launcher
