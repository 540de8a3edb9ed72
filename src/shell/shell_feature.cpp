#include "shell/shell_feature.hpp"

namespace p2p {

Installed install_shell(NodeContext& /*node*/) { return std::make_unique<Feature>(); }

}  // namespace p2p
