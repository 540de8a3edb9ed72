// A ping with the default role, so that each call gets an audit record; for measurements.
#include <p2p/service.hpp>
using namespace p2p;

class Run : public BaseService {
 public:
  SERVICE_METHOD(ping, (), public = true);
  void ping() {}
};
EXPORT_SERVICE(Run)
