#include "gateway/gateway_feature.hpp"

namespace p2p {

Installed install_gateway(NodeContext& /*node*/) { return std::make_unique<Feature>(); }

}  // namespace p2p
