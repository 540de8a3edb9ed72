#include "files/files_feature.hpp"

namespace p2p {

Installed install_files(NodeContext& /*node*/) { return std::make_unique<Feature>(); }

}  // namespace p2p
