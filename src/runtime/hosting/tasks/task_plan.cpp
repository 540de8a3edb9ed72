#include "hosting/tasks/task_plan.hpp"

#include <filesystem>

#include "archive/package.hpp"
#include "base/files/free_room.hpp"
#include "base/files/read_text.hpp"
#include "base/files/transient_error.hpp"
#include "hosting/accounts/account_record.hpp"
#include "hosting/processes/pip_task.hpp"
#include "hosting/settings/service_toml.hpp"
#include "launcher/launch_request.hpp"

namespace p2p {
namespace {

constexpr int task_plan_attempts = 3;

FolderListing list_task_files(const TaskSource& source) {
  const std::filesystem::path files = source.files;
  return list_service(files.parent_path(), files.filename());
}

HostingResult<ServiceSettings> read_task_settings(const TaskSource& source, const FolderListing& listing) {
  if (listing.problem) return failed_step(*listing.problem);
  if (!listing.has(service_toml_name)) return ServiceSettings();
  return read_service_toml(
      source.service, read_text(source.files + '/' + std::string(service_toml_name), service_toml_limit + 1));
}

ServiceSource::Kind kind_of_task_files(const ServiceSettings& settings, const FolderListing& listing) {
  if (settings.process.program) return ServiceSource::Kind::program;
  if (!settings.process.command.empty()) return ServiceSource::Kind::command;
  if (!settings.process.nodejs.empty()) return ServiceSource::Kind::nodejs;
  return detect_source(listing.name, listing.files, settings.entry).value_or(ServiceSource()).kind;
}

/// Until the first start under its own account has copied it, the data is still that of the node's account.
bool has_unmoved_data(const TaskSource& source) {
  const AccountRecord record(source.accounts, source.service);
  return !record.exists() && has_data(AccountRecord(source.accounts, source.service, source.name).old_data());
}

AccountFacts account_facts_of(const TaskSource& source) {
  const bool may_be_inherited = source.is_installed && source.accounts.inherited;
  return find_account_facts(
      source.accounts, source.service,
      may_be_inherited ? installed_version(source.accounts.services_dir, source.service) : "");
}

/// The task goes where the data is. If there is none yet, it goes where the service will look for it.
HostingResult<TaskPlan> plan_for_data(const TaskSource& source, const FolderListing& listing) {
  TaskPlan plan;
  plan.settings.process.limits = limits_of_tools;
  if (listing.has_program())
    if (auto settings = read_task_settings(source, listing)) plan.installed = *std::move(settings);
  if (has_unmoved_data(source)) return plan;
  const AccountFacts facts = account_facts_of(source);
  Isolation asked = Isolation::automatic;
  if (facts.record.empty() && !listing.has_program() && source.deployed_isolation) {
    asked = *source.deployed_isolation;
  } else if (facts.record.empty()) {
    if (!listing.has_program())
      return failed_step(
          "account",
          "this machine has neither its files nor its data, and the account that it will use is unknown: " +
              source.deployed_isolation.error().message() + "; deploy it first, or check --node");
    const auto settings = read_task_settings(source, listing);
    if (!settings) return failed_step(settings.error());
    asked = settings->process.isolation;
  }
  const auto choice = choose_account(asked, source.accounts, facts);
  if (!choice) return failed_step(choice.error());
  plan.has_own_account = choice->is_own;
  if (choice->is_own && plan.installed && !settle_on_own_account(*plan.installed)) plan.installed.reset();
  return plan;
}

HostingResult<void> plan_task_packages(const TaskSource& source, TaskPlan& plan) {
  if (plan.kind != ServiceSource::Kind::program && plan.kind != ServiceSource::Kind::python) return {};
  const std::string requirements = read_text(source.files + "/requirements.txt");
  const PipInputs inputs = read_pip_inputs(requirements, source.files);
  const std::string& python = plan.settings.process.python;
  if (!plan.has_own_account) {
    plan.environment =
        environment_for(requirements, inputs, python, source.search_path, source.files, source.environments);
    plan.needs_pip = plan.environment && !plan.environment->ready();
    return {};
  }
  if (auto checked = check_pip_variables(inputs, source.service, source.accounts); !checked) return checked;
  plan.environment = account_environment_for(requirements, inputs, python, source.search_path, source.files);
  // Only its unit sees whether it is ready. On a full disk, even that look would fail, and the task makes do with what is there.
  const bool is_disk_full =
      std::min(free_room(source.accounts.folder), free_room(launcher::cache_root)) < room_to_start;
  plan.needs_pip = plan.environment && !(source.is_installed && is_disk_full);
  return {};
}

/// A task gets a copy of the files, so that it keeps them when the service is updated or removed. The exception is a service
/// that runs in the very folder that people have put there. That may have what no package can, such as a virtual environment.
HostingResult<void> plan_task_files(const TaskSource& source, const FolderListing& listing, TaskPlan& plan) {
  const std::filesystem::path files = source.files;
  std::error_code ignored;
  const bool runs_in_copy = plan.has_own_account || plan.kind == ServiceSource::Kind::program;
  if (source.is_installed && !runs_in_copy && !std::filesystem::exists(files / deployed_mark, ignored)) {
    plan.directory = files;
    return {};
  }
  auto package = pack_service(source.accounts, files.parent_path(), listing);
  // The command may be meant to free a full disk.
  if (!package && names_transient_error(package.error().message))
    if (auto in_memory = pack_service({.port = source.accounts.port, .folder = memory_folder},
                                      files.parent_path(), listing))
      package = *std::move(in_memory);
  if (!package) return failed_step(package.error());
  plan.files = package->spec;
  plan.files.service = plan.files.archives.front().name = source.service;
  return {};
}

HostingResult<TaskPlan> plan_with_files(const TaskSource& source, const FolderListing& listing) {
  auto settings = read_task_settings(source, listing);
  if (!settings) return failed_step(settings.error());
  const auto choice = choose_account(settings->process.isolation, source.accounts, account_facts_of(source));
  if (!choice) return failed_step(choice.error());
  if (choice->is_own && has_unmoved_data(source))
    return failed_step("account",
                       "its data has not been moved to its own account yet; let the service start under that "
                       "account first");
  if (choice->returns_data)
    return failed_step(
        "account",
        "its data has not been moved back to the node's account yet; let the service start under "
        "that account first");
  if (auto settled = choice->is_own ? settle_on_own_account(*settings) : HostingResult<void>(); !settled)
    return failed_step(settled.error());
  TaskPlan plan{.has_own_account = choice->is_own,
                .settings = *settings,
                .kind = kind_of_task_files(*settings, listing)};
  if (auto planned = plan_task_files(source, listing, plan); !planned) return failed_step(planned.error());
  if (auto planned = plan_task_packages(source, plan); !planned) return failed_step(planned.error());
  return plan;
}

}  // namespace

Result<TaskPlan> plan_task(TaskSource source) {
  for (int attempt = 0; attempt < task_plan_attempts; ++attempt) {
    const FolderListing listing = list_task_files(source);
    if (!source.needs_only_data && !listing.problem && !listing.has_program())
      return fail(Errc::service_not_found,
                  "this machine does not have the service; see where it is with `p2p_admin services`");
    if (listing.is_program) source.name = source.service;
    HostingResult<TaskPlan> plan =
        source.needs_only_data ? plan_for_data(source, listing) : plan_with_files(source, listing);
    // An update meanwhile may have mixed the files of two versions.
    if (!source.needs_only_data && list_task_files(source).stamp != listing.stamp) continue;
    if (!plan) return fail(Errc::unavailable, plan.error().text());
    // Only its code says what a service is called. Data under the folder's name shows that this is the one.
    plan->name = source.name.empty() ? source.service : source.name;
    plan->is_name_guessed =
        source.name.empty() && listing.has_program() && !plan->has_own_account && !has_unmoved_data(source);
    return *std::move(plan);
  }
  return fail(Errc::unavailable,
              "its files keep changing while they are copied; try again when that has ended");
}

}  // namespace p2p
