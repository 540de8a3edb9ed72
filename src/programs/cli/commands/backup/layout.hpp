// Which files of a state directory belong in a backup. Names are relative to the state directory.
#pragma once

#include <cstdint>
#include <string_view>

namespace p2p::backup {

/// An incomplete backup has an empty folder below this one for each thing that it lacks. Earlier releases leave it out.
inline constexpr std::string_view lost_folder = ".lost/";
/// Likewise, an empty folder FOLDER@PORT for each service whose data is torn (torn_data.hpp).
inline constexpr std::string_view torn_folder = ".torn/";

/// The archive's top folders, so that tar unpacks it in ~/.local/state or /var/lib. The second has a folder NAME@PORT for each
/// service with its own account.
inline constexpr std::string_view archive_folder = "p2p_admin", accounts_folder = "p2p_admin-services";
/// Where `restore` keeps the states that it has replaced.
inline constexpr std::string_view replaced_folder = "replaced";

enum class Part : std::uint8_t {
  state,         ///< written by the node itself
  service_data,  ///< written by a service: any names, and links
  left_out       ///< rebuilt when it is missing, or of use only to a running process
};
[[nodiscard]] Part part_of(std::string_view name);

/// Whether it is the database of a store, its WAL or its snapshot. Their names differ only in the extension.
[[nodiscard]] bool is_database_file(std::string_view name);

/// Whether a symbolic link with this name and target stays inside the data folder of its service, whatever other links
/// of this kind there are.
[[nodiscard]] bool is_link_within_service(std::string_view name, std::string_view target);
/// The same for a `path` that is relative to the data folder.
[[nodiscard]] bool is_link_within_data(std::string_view path, std::string_view target);

}  // namespace p2p::backup
