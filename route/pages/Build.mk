obj-y += balance.o health.o models.o pages.o query.o responses.o
