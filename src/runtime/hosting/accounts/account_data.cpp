#include "hosting/accounts/account_data.hpp"

#include <algorithm>
#include <filesystem>
#include <iterator>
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
#include "base/files/transient_error.hpp"
#include "base/secrets/random.hpp"
#include "hosting/accounts/account_package.hpp"
#include "hosting/processes/host_launch.hpp"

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
  echo "both folders contain data, as after a restore; empty the one that you do not want to keep"; exit 1
fi
echo "$1" >"$3/copy"; sync "$3/copy" "$3"
chmod -R u+rwX .; find . -mindepth 1 -delete
tar -xpf - --no-overwrite-dir
sync -f .)script";

/// Arguments: COPY CACHE, and a command of tar. The note lets `copy_script` replace this data if the service comes back.
constexpr const char* pack_script = R"script(set -e
exec 9>"$2/copy.lock"; flock 9
echo "$1" >"$2/copy"; sync "$2/copy" "$2"
shift 2; exec "$@")script";

/// Argument: DATA. What the folder had from before the service got its account is kept, in case the account has lost it.
/// While DATA.returning exists, the folder has only the copy of an earlier attempt, which must not take that place.
constexpr const char* return_script = R"script(set -e
remove() { if [ -e "$1" ]; then chmod -R u+rwX "$1"; rm -r "$1"; fi; }
remove "$1.new"; mkdir -p "$1" "$1.new"
tar -xpf - --no-same-owner --no-overwrite-dir -C "$1.new" || { remove "$1.new"; exit 1; }
if [ -e "$1.returning" ] || [ -z "$(ls -A "$1")" ]; then remove "$1"; else remove "$1.outdated"; mv -T "$1" "$1.outdated"; fi
touch "$1.returning"
mv -T "$1.new" "$1"
sync -f "$1")script";

/// Absolute symbolic links into `from` then point into `to`. A unit may not set the setuid and setgid bits.
std::vector<std::string> pack_command(const std::string& from, const std::string& to) {
  const auto escaped = [](std::string_view text, std::string_view special) {
    std::string safe;
    for (const char letter : text) {
      if (special.contains(letter)) safe += '\\';
      safe += letter;
    }
    return safe;
  };
  const std::string links =
      fmt::format(R"(--transform=s,^{}\(/\|$\),{}\1,RH)", escaped(from, R"(\.[*^$,)"), escaped(to, R"(\&,)"));
  return {"tar", "--format=posix", "--sparse", "--mode=a-s", links, "-cf", "-", "-C", from, "."};
}

/// One command packs the data under the account that has it, and then another unpacks it under the other account.
class DataCopy {
 public:
  struct Step {
    std::vector<std::string> argv;
    bool is_in_unit = false;
    std::function<void(ChildSpec&, const AccountFolders&)> complete{};  ///< as in AccountSpec
  };

  DataCopy(const AccountChange& change, const Step& pack, Step unpack)
      : change_(change), unpack_(std::move(unpack)) {
    if (auto begun = begin(pack); !begun) error_ = begun.error().message();
  }
  /// None while it runs; empty after success.
  [[nodiscard]] const std::optional<std::string>& error() const noexcept { return error_; }

 private:
  Result<void> begin(const Step& pack) {
    if (!messages_) return system_failure("tar", "memfd_create");
    Result<UniqueFd> file = create_unnamed_file(change_.policy.folder);
    if (!file) return fail(file.error());
    archive_ = *std::move(file);
    ChildSpec packer = command(pack);
    packer.output = archive_.get();
    return run(pack, std::move(packer), [this](const ChildResult& result) {
      if (!result.ok()) return finish(result);
      if (auto begun = unpack(); !begun) error_ = begun.error().message();
    });
  }

  Result<void> unpack() {
    if (::lseek(archive_.get(), 0, SEEK_SET) != 0) return system_failure("the archive", "seek");
    ChildSpec unpacker = command(unpack_);
    unpacker.input = archive_.get();
    return run(unpack_, std::move(unpacker), [this](const ChildResult& result) { finish(result); });
  }

  [[nodiscard]] ChildSpec command(const Step& step) const {
    ChildSpec spec;
    spec.argv = step.argv;
    spec.environment = {std::string("PATH=") + default_path};
    spec.output = spec.errors = messages_.get();
    spec.time_limit = {};  // the start of the service has one
    return spec;
  }

  Result<void> run(const Step& step, ChildSpec spec, ChildProcess::Done done) {
    if (!step.is_in_unit) {
      auto started = ChildProcess::start(change_.loop, spec, std::move(done));
      if (!started) return fail(started.error());
      as_node_ = *std::move(started);
      return {};
    }
    const AccountSpec account{
        .port = change_.policy.port, .service = change_.folder, .complete = step.complete};
    auto started = AccountProcess::start(change_.loop, account, std::move(spec), {.limits = limits_of_tools},
                                         std::move(done));
    if (!started) return fail(started.error());
    in_unit_ = *std::move(started);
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

  const AccountChange& change_;
  const Step unpack_;
  UniqueFd messages_{::memfd_create("tar", MFD_CLOEXEC)}, archive_;
  std::unique_ptr<ChildProcess> as_node_;
  std::unique_ptr<AccountProcess> in_unit_;
  std::optional<std::string> error_;
};

Task<> copy_data(AccountChange change, detail::Runtime& runtime, std::string what, DataCopy::Step pack,
                 DataCopy::Step unpack) {
  change.log.info("Hosting", "{}: {}", change.folder, what);
  DataCopy copy(change, pack, std::move(unpack));
  while (!copy.error()) co_await Sleep(runtime, copy_poll_interval);
  if (const std::string error = copy.error().value_or(""); !error.empty())
    throw std::runtime_error(what + " failed: " + error);
}

struct DataSize {
  std::int64_t files = 0, bytes = 0;

  [[nodiscard]] std::chrono::milliseconds time_to_copy() const {
    return least_copy_time + files * copy_time_per_file + (bytes >> 20) * copy_time_per_mib;
  }
};

DataSize size_of_data(const std::string& folder) {
  DataSize size;
  std::error_code error;  // an estimate is enough, and tar reports what it cannot read
  for (fs::recursive_directory_iterator it(folder, error), end; !error && it != end; it.increment(error)) {
    ++size.files;
    if (struct stat facts{}; ::lstat(it->path().c_str(), &facts) == 0)
      size.bytes += facts.st_blocks * S_BLKSIZE;
  }
  return size;
}

void warn_of_other_ports(const AccountChange& change) {
  std::error_code error;
  for (fs::directory_iterator node(fs::path(change.policy.folder).parent_path(), error), end;
       !error && node != end; node.increment(error)) {
    const std::string other = read_text(node->path() / AccountRecord::folder_name / change.folder);
    if (!other.empty() && node->path() != change.policy.folder)
      change.log.warn(
          "Hosting",
          "{}: its account and data depend on the node's port, so it does not get its data in {}; "
          "to use that, start the node with --port {}, or copy the files as root",
          change.folder, other.substr(0, other.find('\n')), node->path().filename().native());
  }
}

}  // namespace

HostingResult<std::chrono::milliseconds> time_for_copy(const AccountRecord& record) {
  const std::string folder = record.old_data();
  if (record.exists() || !has_data(folder)) return std::chrono::milliseconds(0);
  const auto refuse = [&](const std::string& why) {
    return failed_step("account", folder + " cannot be copied to the service's account: " + why);
  };
  for (const std::string tool : {"tar", "find", "flock"})
    if (::access(("/usr/bin/" + tool).c_str(), X_OK) != 0 && ::access(("/bin/" + tool).c_str(), X_OK) != 0)
      return refuse("the program " + tool + " is missing; install it, and reload the service");
  // The copy stays, and a rollback needs an archive and another copy. A repeated copy replaces the previous one.
  const DataSize size = size_of_data(folder);
  const auto needed = static_cast<std::uint64_t>((record.is_copying() ? 2 : 3) * size.bytes);
  if (const std::string trouble = disk_error(folder, needed); !trouble.empty()) return refuse(trouble);
  return size.time_to_copy();
}

std::chrono::milliseconds time_for_return(const AccountRecord& record) {
  constexpr std::chrono::minutes for_growth{10};
  return size_of_data(record.old_data()).time_to_copy() + for_growth;
}

Task<> start_in_own_account(AccountChange change, detail::Runtime& runtime, Task<> initialize) {
  const AccountRecord record(change.policy, change.folder, change.name);
  warn_of_other_ports(change);
  if (!record.exists() && (has_data(runtime.data_dir()) || record.is_copying())) {
    const Result<std::string> copy = record.begin_copy();
    if (!copy) throw std::runtime_error(copy.error().message());
    DataCopy::Step pack{.argv = pack_command(record.old_data(), record.own_data())};
    DataCopy::Step unpack{.argv = {"sh", "-c", copy_script, "sh", *copy}, .is_in_unit = true};
    unpack.complete = [](ChildSpec& spec, const AccountFolders& folders) {
      spec.argv.insert(spec.argv.end(), {folders.data, folders.cache});
    };
    co_await copy_data(change, runtime, fmt::format("copying {} to {}", record.old_data(), record.own_data()),
                       std::move(pack), std::move(unpack));
  }
  co_await std::move(initialize);
  if (auto written = record.write(); !written) throw std::runtime_error(written.error().message());
  if (change.policy.inherited) change.policy.inherited->forget(change.folder, change.version);
}

Task<> start_in_node_account(AccountChange change, detail::Runtime& runtime, Task<> initialize) {
  const AccountRecord record(change.policy, change.folder, change.name);
  const bool is_needed = record.exists();  // a version that was offered earlier may have done it meanwhile
  const std::string copy = std::to_string(SystemRandom().next());
  if (is_needed) {
    DataCopy::Step pack{.argv = {"sh", "-c", pack_script, "sh", copy}, .is_in_unit = true};
    pack.complete = [to = record.old_data()](ChildSpec& spec, const AccountFolders& folders) {
      spec.argv.push_back(folders.cache);
      std::ranges::move(pack_command(folders.data, to), std::back_inserter(spec.argv));
    };
    DataCopy::Step unpack{.argv = {"sh", "-c", return_script, "sh", record.old_data()}};
    co_await copy_data(change, runtime, fmt::format("copying {} to {}", record.own_data(), record.old_data()),
                       std::move(pack), std::move(unpack));
  }
  co_await std::move(initialize);
  if (!is_needed) co_return;
  if (auto retired = record.retire(copy); !retired) throw std::runtime_error(retired.error().message());
  ::unlink((record.old_data() + ".returning").c_str());
}

}  // namespace p2p
