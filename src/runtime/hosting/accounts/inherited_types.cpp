#include "hosting/accounts/inherited_types.hpp"

#include <fmt/format.h>

#include "base/files/read_text.hpp"
#include "hosting/accounts/account_choice.hpp"
#include "hosting/folder/folder_listing.hpp"
#include "hosting/folder/marked_package.hpp"
#include "hosting/folder/open_beneath.hpp"
#include "hosting/settings/service_toml.hpp"

namespace p2p {
namespace {

/// Installing the package over an earlier release deletes it (packaging/preinst.in).
constexpr const char* inherited_types_file = "/inherited-types";

/// The settings of the versions to which a service can be rolled back are not at hand, so all of those are listed.
std::string survey_inherited_types(const AccountPolicy& policy) {
  const UniqueFd services = open_folder(policy.services_dir);
  std::string text;
  for (const FolderListing& folder : list_services(policy.services_dir).folders) {
    const std::string file = fmt::format("{}/{}/{}", policy.services_dir, folder.name, service_toml_name);
    const auto settings = read_service_toml(folder.name, read_text(file, service_toml_limit + 1));
    const MarkedVersions marked = marked_versions(services, folder.name);
    if (settings && !settings->implied_types.empty())
      text += fmt::format("{} {}\n", folder.name, marked.package.empty() ? settings->hash : marked.package);
    for (const std::string& package : marked.previous) text += fmt::format("{} {}\n", folder.name, package);
  }
  return text;
}

}  // namespace

InheritedTypes::InheritedTypes()
    : versions_(std::make_shared<InheritedVersions>("", [](const std::string& /*text*/) {})) {}

InheritedTypes::InheritedTypes(const AccountPolicy& policy, Log& log)
    : versions_(open_inherited_versions(
          policy, log, {inherited_types_file, "types of variables", &survey_inherited_types})) {}

bool InheritedTypes::keeps_text(const std::string& service, const std::string& package,
                                const ServiceSettings& settings) const {
  return !settings.implied_types.empty() &&
         versions_->keeps(service, package.empty() ? settings.hash : package);
}

}  // namespace p2p
