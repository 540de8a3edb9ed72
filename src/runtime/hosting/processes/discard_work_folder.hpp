// Deletes a folder `build/SERVICE/work-*` of the state directory, also after its node has ended. If it has a ProgramCopy, what the
// program has written there is set aside first. If that fails, the folder stays for the next node.
//
// Threads: any; it blocks.
#pragma once

#include <filesystem>

#include "hosting/folder/remove_tree.hpp"
#include "launcher/set_aside.hpp"

namespace p2p {

inline void discard_work_folder(const std::filesystem::path& work) {
  const std::filesystem::path service = work.parent_path().filename();
  const std::filesystem::path state_dir = work.parent_path().parent_path().parent_path();
  std::error_code ignored;  // BuildStore::remove_leftovers tries again
  if (launcher::set_aside(work / "files" / service, state_dir / launcher::set_aside_in_state / service))
    remove_tree(work, ignored);
}

}  // namespace p2p
