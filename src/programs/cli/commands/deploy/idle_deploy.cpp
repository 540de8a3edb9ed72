#include "cli/commands/deploy/idle_deploy.hpp"

#include <functional>
#include <system_error>

#include <fmt/format.h>
#include <sys/stat.h>
#include <unistd.h>

#include "model/method_path.hpp"

namespace p2p {
namespace {

std::filesystem::path general_mark(const std::filesystem::path& cache) {
  std::error_code ignored;
  if (std::filesystem::create_directories(cache, ignored))
    std::filesystem::permissions(cache, std::filesystem::perms::owner_all, ignored);
  if (::access(cache.c_str(), W_OK) == 0) return cache / "idle-deploy";
  return fmt::format("/tmp/p2p_admin-{}-idle-deploy", ::geteuid());
}

}  // namespace

IdleDeploy::IdleDeploy(const CliContext& cli)
    : clock_(cli.clock), file_(general_mark(cli.environment.cache_dir)), general_file_(file_) {}

IdleDeploy::IdleDeploy(const Invocation& args, const CliContext& cli, const std::string& service)
    : IdleDeploy(cli) {
  const std::string cluster = fmt::format("{} {} {} {}", args.text("context"), args.text("coord"),
                                          cli.environment.context, cli.environment.coord);
  if (is_service_name(service)) file_ += fmt::format("-{}-{:x}", service, std::hash<std::string>()(cluster));
}

void IdleDeploy::mark() const {
  // Others can write to /tmp, so it never opens a file that exists.
  ::unlink(file_.c_str());
  ::mknod(file_.c_str(), S_IFREG | S_IRUSR | S_IWUSR, 0);
}

void IdleDeploy::clear() const {
  std::error_code ignored;
  for (const std::filesystem::path& file : {file_, general_file_}) std::filesystem::remove(file, ignored);
}

bool IdleDeploy::is_marked() const {
  const auto is_recent = [this](const std::filesystem::path& file) {
    struct stat facts{};
    return ::lstat(file.c_str(), &facts) == 0 && facts.st_uid == ::geteuid() &&
           clock_.wall() - WallTime(std::chrono::seconds(facts.st_mtime)) < counts_for;
  };
  return is_recent(file_) || is_recent(general_file_);
}

}  // namespace p2p
