#include "hosting/accounts/account_data.hpp"

#include <filesystem>
#include <optional>
#include <stdexcept>

#include <fcntl.h>
#include <fmt/format.h>
#include <sys/mman.h>
#include <sys/stat.h>
#include <unistd.h>

#include "archive/archive_file.hpp"
#include "base/files/file_io.hpp"
#include "base/files/read_text.hpp"
#include "base/files/staged_file.hpp"
#include "base/files/transient_error.hpp"
#include "base/secrets/random.hpp"
#include "hosting/accounts/account_package.hpp"
#include "hosting/processes/host_launch.hpp"
#include "launcher/launch_request.hpp"

namespace p2p {
namespace {

namespace fs = std::filesystem;

constexpr Duration copy_poll_interval{10'000'000};
// What a slow disk on a busy machine needs.
constexpr std::chrono::milliseconds least_copy_time{30'000}, copy_time_per_file{10}, copy_time_per_mib{500};
constexpr std::size_t max_copy_error = 1024;

/// Arguments: COPY DATA CACHE. It deletes only what an earlier attempt at the same copy has left.
constexpr const char* copy_script = R"script(set -e
exec 9>"$3/copy.lock"; flock 9
cd "$2"
if [ -n "$(ls -A)" ] && [ "$(cat "$3/copy" 2>/dev/null)" != "$1" ]; then
  echo "both folders contain data; empty the one that is outdated"; exit 1
fi
echo "$1" >"$3/copy"; sync "$3/copy" "$3"
chmod -R u+rwX .; find . -mindepth 1 -delete
tar -xpf - --no-overwrite-dir
sync -f .)script";

Result<void> write_record_file(const fs::path& path, const std::string& text) {
  if (::mkdir(path.parent_path().c_str(), 0700) != 0 && errno != EEXIST)
    return system_failure(path.parent_path().native(), "mkdir");
  return write_atomically(path, text);
}

/// The option of tar that makes absolute symbolic links into the old folder point into the new one.
std::string retarget_links(const AccountRecord& record) {
  std::string pattern;
  for (const char letter : record.old_data()) {
    if (std::string_view(R"(\.[*^$,)").contains(letter)) pattern += '\\';
    pattern += letter;
  }
  return fmt::format(R"(--transform=s,^{}\(/\|$\),{}\1,RH)", pattern, record.own_data());
}

/// One tar packs as the node, and then another unpacks under the account.
class DataCopy {
 public:
  DataCopy(const FirstStart& start, const AccountRecord& record) : start_(start) {
    if (auto begun = pack(record); !begun) error_ = begun.error().message();
  }
  /// None while it runs; empty after success.
  [[nodiscard]] const std::optional<std::string>& error() const noexcept { return error_; }

 private:
  [[nodiscard]] ChildSpec command(std::vector<std::string> argv) const {
    ChildSpec spec;
    spec.argv = std::move(argv);
    spec.environment = {std::string("PATH=") + default_path};
    spec.output = spec.errors = messages_.get();
    spec.time_limit = {};  // the start of the service has one
    return spec;
  }

  Result<void> pack(const AccountRecord& record) {
    if (!messages_) return system_failure("tar", "memfd_create");
    const Result<std::string> name = record.begin_copy();
    if (!name) return fail(name.error());
    Result<UniqueFd> file = create_unnamed_file(start_.policy.folder);
    if (!file) return fail(file.error());
    archive_ = *std::move(file);
    // The unit may not set the setuid and setgid bits.
    ChildSpec tar = command({"tar", "--format=posix", "--sparse", "--mode=a-s", retarget_links(record), "-cf",
                             "-", "-C", record.old_data(), "."});
    tar.output = archive_.get();
    auto started = ChildProcess::start(start_.loop, tar, [this, name = *name](const ChildResult& result) {
      if (!result.ok()) return finish(result);
      if (auto begun = unpack(name); !begun) error_ = begun.error().message();
    });
    if (!started) return fail(started.error());
    packer_ = *std::move(started);
    return {};
  }

  Result<void> unpack(const std::string& name) {
    if (::lseek(archive_.get(), 0, SEEK_SET) != 0) return system_failure("the archive", "seek");
    ChildSpec script = command({"sh", "-c", copy_script, "sh", name});
    script.input = archive_.get();
    AccountSpec account{.port = start_.policy.port, .service = start_.service};
    account.complete = [](ChildSpec& spec, const AccountFolders& folders) {
      spec.argv.insert(spec.argv.end(), {folders.data, folders.cache});
    };
    auto started = AccountProcess::start(start_.loop, account, std::move(script), {.limits = limits_of_tools},
                                         [this](const ChildResult& result) { finish(result); });
    if (!started) return fail(started.error());
    unpacker_ = *std::move(started);
    return {};
  }

  void finish(const ChildResult& result) {
    const std::string text = read_at(messages_.get(), 0, max_copy_error, "tar").value_or("");
    const std::string line = text.substr(0, text.find('\n'));
    if (result.ok())
      error_ = "";
    else if (result.not_started)
      error_ = result.not_started->message();
    else
      error_ = line.empty() ? "tar was interrupted" : line;
  }

  const FirstStart& start_;
  UniqueFd messages_{::memfd_create("tar", MFD_CLOEXEC)}, archive_;
  std::unique_ptr<ChildProcess> packer_;
  std::unique_ptr<AccountProcess> unpacker_;
  std::optional<std::string> error_;
};

void warn_of_other_ports(const FirstStart& start) {
  std::error_code error;
  for (fs::directory_iterator node(fs::path(start.policy.folder).parent_path(), error), end;
       !error && node != end; node.increment(error)) {
    const std::string other = read_text(node->path() / AccountRecord::folder_name / start.service);
    if (!other.empty() && node->path() != start.policy.folder)
      start.log.warn("Hosting",
                     "{}: its account and data depend on the node's port, so it does not get its data in {}; "
                     "to use that, start the node with --port {}, or copy the files as root",
                     start.service, other.substr(0, other.find('\n')), node->path().filename().native());
  }
}

}  // namespace

bool AccountRecord::exists() const {
  return !policy_.folder.empty() && (::access(path().c_str(), F_OK) == 0 || errno != ENOENT);
}

std::string AccountRecord::own_data() const {
  return launcher::names_of({.port = policy_.port, .service = service_}).state_folder;
}

std::string AccountRecord::old_data() const { return policy_.folder + "/data/" + service_; }

bool AccountRecord::is_copying() const { return ::access(copy_path().c_str(), F_OK) == 0; }

Result<std::string> AccountRecord::begin_copy() const {
  if (std::string name = read_text(copy_path()); !name.empty()) return name;
  std::string name = std::to_string(SystemRandom().next());
  if (auto written = write_record_file(copy_path(), name); !written) return fail(written.error());
  return name;
}

Result<void> AccountRecord::write() const {
  if (auto written = write_record_file(path(), own_data() + '\n'); !written) return written;
  if (::unlink(copy_path().c_str()) != 0 && errno != ENOENT) return system_failure(copy_path(), "unlink");
  return {};
}

Result<void> AccountRecord::retire() const {
  if (::rename(path().c_str(), (path() + ".former").c_str()) != 0) return system_failure(path(), "rename");
  return {};
}

bool has_data(const std::string& folder) {
  std::error_code error;
  return !fs::is_empty(folder, error) && error != std::errc::no_such_file_or_directory;
}

HostingResult<std::chrono::milliseconds> time_for_copy(const AccountRecord& record) {
  const std::string folder = record.old_data();
  if (record.exists() || !has_data(folder)) return std::chrono::milliseconds(0);
  const auto refuse = [&](const std::string& why) {
    return failed_step("account", folder + " cannot be copied to the service's account: " + why);
  };
  for (const std::string tool : {"tar", "find", "flock"})
    if (::access(("/usr/bin/" + tool).c_str(), X_OK) != 0 && ::access(("/bin/" + tool).c_str(), X_OK) != 0)
      return refuse("the program " + tool + " is missing; install it, and reload the service");
  std::int64_t files = 0, bytes = 0;
  std::error_code error;  // an estimate is enough, and tar reports what it cannot read
  for (fs::recursive_directory_iterator it(folder, error), end; !error && it != end; it.increment(error)) {
    ++files;
    if (struct stat facts{}; ::lstat(it->path().c_str(), &facts) == 0) bytes += facts.st_blocks * S_BLKSIZE;
  }
  // The archive and the copy; a repeated copy replaces the previous one.
  const auto needed = static_cast<std::uint64_t>(record.is_copying() ? bytes : 2 * bytes);
  if (const std::string trouble = disk_error(folder, needed); !trouble.empty()) return refuse(trouble);
  return least_copy_time + files * copy_time_per_file + (bytes >> 20) * copy_time_per_mib;
}

Task<> start_first_time(FirstStart start, detail::Runtime& runtime, Task<> initialize) {
  const AccountRecord record(start.policy, start.service);
  warn_of_other_ports(start);
  if (!record.exists() && (has_data(runtime.data_dir()) || record.is_copying())) {
    const std::string what = fmt::format("copying {} to {}", record.old_data(), record.own_data());
    start.log.info("Hosting", "{}: {}", start.service, what);
    DataCopy copy(start, record);
    while (!copy.error()) co_await Sleep(runtime, copy_poll_interval);
    if (const std::string error = copy.error().value_or(""); !error.empty())
      throw std::runtime_error(what + " failed: " + error);
  }
  co_await std::move(initialize);
  if (auto written = record.write(); !written) throw std::runtime_error(written.error().message());
}

}  // namespace p2p
