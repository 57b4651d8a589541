obj-y += client_address.o lockout.o roles.o
test-y += client_address_test lockout_test networks_work_test roles_test
$B/route/control/access/tests/networks_work_test.o: own_flags = -finstrument-functions
