#include "route/serve/model/revocation.h"
