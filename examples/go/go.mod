module example.com/synod-example

go 1.19
