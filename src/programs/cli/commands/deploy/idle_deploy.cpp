#include "cli/commands/deploy/idle_deploy.hpp"

#include <fstream>
#include <functional>
#include <system_error>

#include <fmt/format.h>

#include "model/method_path.hpp"

namespace p2p {

IdleDeploy::IdleDeploy(const CliContext& cli) {
  if (!cli.environment.cache_dir.empty())
    file_ = general_file_ = std::filesystem::path(cli.environment.cache_dir) / "idle-deploy";
}

IdleDeploy::IdleDeploy(const Invocation& args, const CliContext& cli, const std::string& service)
    : IdleDeploy(cli) {
  const std::string cluster = fmt::format("{} {} {} {}", args.text("context"), args.text("coord"),
                                          cli.environment.context, cli.environment.coord);
  if (!file_.empty() && is_service_name(service))
    file_ += fmt::format("-{}-{:x}", service, std::hash<std::string>()(cluster));
}

void IdleDeploy::mark() const {
  if (file_.empty()) return;
  std::error_code ignored;
  if (std::filesystem::create_directories(file_.parent_path(), ignored))
    std::filesystem::permissions(file_.parent_path(), std::filesystem::perms::owner_all, ignored);
  std::ofstream(file_, std::ios::trunc).close();
}

void IdleDeploy::clear() const {
  std::error_code ignored;
  for (const std::filesystem::path& file : {file_, general_file_}) std::filesystem::remove(file, ignored);
}

bool IdleDeploy::is_marked() const {
  const auto is_recent = [](const std::filesystem::path& file) {
    std::error_code missing;
    const auto marked = std::filesystem::last_write_time(file, missing);
    return !missing && std::filesystem::file_time_type::clock::now() - marked < counts_for;
  };
  return is_recent(file_) || is_recent(general_file_);
}

}  // namespace p2p
